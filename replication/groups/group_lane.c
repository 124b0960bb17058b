#include "replication/groups/group_lane.h"

#include "base/log.h"
#include "base/metrics.h"
#include "replication/groups/witness_reports.h"
#include "replication/wire.h"
#include "state/commands/groups/group_report.h"
#include "state/commands/groups/group_valid.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A call may take CALL_MS, and a millisecond more for each BYTES_PER_MS that are in flight. */
enum { CALL_MS = 4000, BYTES_PER_MS = 64 };

struct group_call {
    struct group_call *next;
    struct group_lane *lane;
    struct peer_call *call; /* owned when it is back */
    uint64_t number;        /* in the lane's window */
    bool is_back;
    bool is_rotating; /* a rotation attempt ran when the message was sent, or no handover was due */
    bool is_to_witness;
    bool is_awaited;        /* clients wait for the response */
    struct group_sent sent; /* valid until the call is back */
};

struct group_lane *group_lane_new(struct group_lanes *lanes, uint64_t id, const char *region) {
    struct group_lane *lane = calloc(1, sizeof(*lane));

    if (lane != NULL) {
        lane->lanes = lanes;
        lane->id = id;
        (void)snprintf(lane->region, sizeof(lane->region), "%.*s", LIMIT_REGION_NAME, region);
    }
    return lane;
}

static void call_free(struct group_call *call) {
    if (call != NULL) {
        peer_call_free(call->call);
        free(call);
    }
}

void group_lane_free(struct group_lane *lane) {
    while (lane->calls != NULL) {
        struct group_call *call = lane->calls;
        lane->calls = call->next;
        call_free(call);
    }
    proposal_free(lane->next);
    free(lane);
}

bool group_lane_is_idle(const struct group_lane *lane) {
    return !lane->is_proposing && group_window_awaited(&lane->window) == 0;
}

const struct group_sent *group_lane_latest(const struct group_lane *lane) {
    const struct group_call *call = lane->calls;

    return call != NULL && !call->is_back && call->number == lane->window.latest.number
               ? &call->sent
               : NULL;
}

/* Logs the beginning and the end of an outage. `reason` is NULL after a success. */
static void set_failure(struct group_lane *lane, const char *reason) {
    if (reason != NULL && !lane->is_failing) {
        LOG_WARN("group.unreachable", F_STR("to", lane->region), F_STR("reason", reason));
    } else if (reason == NULL && lane->is_failing) {
        LOG_INFO("group.restored", F_STR("to", lane->region));
    }
    lane->is_failing = reason != NULL;
    lane->ended_ms = lane->lanes->now_ms;
}

/* --- Proposals --- */

/* Runs on the Raft thread. */
static void proposal_done(struct proposal *proposal) {
    const struct group_lanes *lanes = ((const struct group_lane *)proposal->arg)->lanes;
    void (*wake)(void *arg) = lanes->wake;
    void *arg = lanes->arg;

    mailbox_push_reply(lanes->applied, &proposal->message);
    wake(arg);
}

/* Replaces the proposal that waits for its turn. */
static void set_next(struct group_lane *lane, enum command_type type,
                     const ProtobufCMessage *command, bool is_awaited) {
    proposal_free(lane->next);
    lane->next = proposal_new(type, command);
    lane->ended_ms = lane->lanes->now_ms;
    if (lane->next != NULL) {
        lane->next->done_cb = proposal_done;
        lane->next->arg = lane;
        lane->next->is_backlog = !is_awaited;
    }
}

static void propose_next(struct group_lane *lane) {
    struct proposal *proposal = lane->next;

    if (proposal == NULL || lane->is_proposing) {
        return;
    }
    lane->next = NULL;
    lane->is_proposing =
        lane->lanes->leader != NULL && node_propose(lane->lanes->leader, proposal) == OK;
    if (!lane->is_proposing) {
        proposal_free(proposal);
        lane->backoff_ms = GROUP_POLL_MS;
    }
}

void group_lane_propose(struct group_lane *lane, enum command_type type,
                        const ProtobufCMessage *command) {
    set_next(lane, type, command, false);
    propose_next(lane);
}

void group_lanes_take_applied(struct group_lanes *lanes) {
    struct message *message = mailbox_drain(lanes->applied);

    while (message != NULL) {
        struct proposal *proposal = CONTAINER_OF(message, struct proposal, message);
        struct group_lane *lane = proposal->arg;
        message = message->next;
        if (proposal->code != OK || proposal->result->code != OK) {
            lane->backoff_ms = GROUP_POLL_MS;
        }
        lane->is_proposing = false;
        lane->ended_ms = lanes->now_ms;
        proposal_free(proposal);
    }
}

/* --- Responses --- */

static void take_failure(const struct group_call *call, const char *reason) {
    if (group_window_fail(&call->lane->window, call->number)) {
        set_failure(call->lane, reason);
    }
}

static void take_report(const struct group_call *call, Redoubt__GroupReport *report) {
    struct group_lane *lane = call->lane;
    Redoubt__GroupAnswered command = REDOUBT__GROUP_ANSWERED__INIT;

    const bool has_progress = report->self->cursor != lane->window.progress.cursor;

    if (!group_window_answer(&lane->window, call->number, lane->lanes->now_ms, report->self)) {
        return;
    }
    set_failure(lane, NULL);
    command.region = lane->region;
    command.report = report;
    FIELD_SET(&command, is_rotating, call->is_rotating);
    FIELD_SET(&command, now_ms, world_wall_ms(lane->lanes->options->world));
    set_next(lane, COMMAND_GROUP_ANSWERED, &command.base, call->is_awaited);
    if (lane->next != NULL && !has_progress) {
        lane->next->heartbeat_stream =
            wire_heartbeat_stream(COMMAND_GROUP_ANSWERED, lane->region, report);
    }
}

static void take_witness_report(const struct group_call *call, const Redoubt__GroupReport *report) {
    const struct shipper_options *options = call->lane->lanes->options;
    struct view *view = view_new(options->engine);

    if (view == NULL) {
        take_failure(call, errc_sentence(ERR_NO_MEMORY));
        return;
    }
    AUTO(witness_seal_fini) struct witness_seal seal;

    witness_seal_init(&seal, view, options->keyring, report->id);
    view_free(view);
    Redoubt__GroupReport *opened = witness_report_open(&seal, report);

    if (opened != NULL) {
        take_report(call, opened);
    } else {
        metric_add(METRIC_WITNESS_REJECTED, seal.code == ERR_CRYPTO ? 1 : 0);
        take_failure(call, witness_seal_failure(seal.code));
    }
}

static void take_answer(const struct group_call *back) {
    const struct group_lane *lane = back->lane;
    const struct peer_call *call = back->call;
    char reason[GROUP_REFUSAL_MAX];
    Redoubt__WireVerdicts *answer = NULL;
    struct wire_memory memory;
    struct group_report refusal;

    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    if (lane->lanes->leader == NULL) {
        (void)group_window_fail(&back->lane->window, back->number);
    } else if (call->code != OK) {
        take_failure(back, call->error);
    } else if (call->status != 200) {
        peer_call_refusal(call, reason, sizeof(reason));
        take_failure(back, reason);
    } else if (wire_read_verdicts(&memory, call->response.data, call->response.len, &answer) !=
                   OK ||
               (answer->group != NULL &&
                (!group_report_is_valid(answer->group) || answer->group->id != lane->id))) {
        take_failure(back, "the response does not match the message");
    } else if (back->is_to_witness && answer->group != NULL) {
        take_witness_report(back, answer->group);
    } else {
        group_report_refuse(&refusal, lane->id, lane->region,
                            "The region's level is too low for failover groups.");
        take_report(back, answer->group != NULL ? answer->group : &refusal.message);
    }
    redoubt__wire_verdicts__free_unpacked(answer, &memory.allocator);
}

void group_lane_take_answers(struct group_lane *lane) {
    for (struct group_call **link = &lane->calls; *link != NULL;) {
        struct group_call *call = *link;
        if (call->is_back) {
            *link = call->next;
            take_answer(call);
            call_free(call);
        } else {
            link = &call->next;
        }
    }
    propose_next(lane);
}

/* --- Messages --- */

static void call_done(struct peer_call *call) {
    struct group_call *back = call->arg;
    const struct group_lanes *lanes = back->lane->lanes;

    back->is_back = true;
    lanes->wake(lanes->arg);
}

/* Returns owned, or NULL if memory runs out. The message's body is empty. */
static struct group_call *call_new(struct group_lane *lane, const Redoubt__Group *group) {
    const struct shipper_options *options = lane->lanes->options;
    struct group_call *ret = malloc(sizeof(*ret)); /* most of the index of items stays unused */
    struct peer_call *call = ret != NULL ? peer_call_new() : NULL;

    if (call == NULL) {
        free(ret);
        return NULL;
    }
    buf_fini(&call->body);
    buf_init(&call->body, LIMIT_PEER_BODY);
    call->region = lane->region;
    call->path = WIRE_PATH;
    call->content_type = WIRE_CONTENT_TYPE;
    call->done_cb = call_done;
    call->arg = ret;
    ret->next = lane->calls;
    ret->lane = lane;
    ret->call = call;
    ret->is_back = false;
    /* No attempt begins during a handover, so one that is not running now cannot be missed. */
    ret->is_rotating = group->handover == NULL ||
                       (options->is_rotating != NULL &&
                        options->is_rotating(options->is_rotating_arg, group->config->account,
                                             group->config->prefix));
    ret->is_awaited = group->config->acks_majority;
    ret->sent.body = &call->body;
    ret->sent.n_items = 0;
    ret->sent.through = 0;
    return ret;
}

static enum errc call_begin(struct group_call *call) {
    struct group_lane *lane = call->lane;
    const size_t bytes = call->call->body.len;
    enum errc code;

    call->call->timeout_ms =
        CALL_MS + (unsigned)((group_window_bytes(&lane->window) + bytes) / BYTES_PER_MS);
    code = peer_client_call(lane->lanes->options->client, call->call);
    if (code == OK) {
        metric_add_at(METRIC_SHIP_BYTES, metrics_place(METRIC_BY_REGION, lane->region),
                      (int64_t)bytes);
        call->number =
            group_window_add(&lane->window, lane->lanes->now_ms, call->sent.through, bytes);
        lane->calls = call;
    }
    return code;
}

bool group_lane_send(struct group_lane *lane, const struct group_message *message,
                     const struct group_sources *sources, unsigned address) {
    struct group_call *call = call_new(lane, message->group);
    enum errc code =
        call != NULL ? group_message_write(message, sources, &call->sent) : ERR_NO_MEMORY;

    if (code == OK) {
        call->call->address = address;
        call->call->may_be_to_witness = call->is_to_witness = message->is_to_witness;
        code = call_begin(call);
    }
    if (code != OK) {
        set_failure(lane, code == ERR_INVALID_PARAMETER ? "the region is not a peer"
                          : message->is_to_witness      ? witness_seal_failure(code)
                                                        : errc_sentence(code));
        call_free(call);
    }
    return code == OK;
}

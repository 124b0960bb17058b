#include "tests/fuzz/support/member.h"

#include "api/operations/op.h"
#include "api/status/group_read.h"
#include "replication/groups/group_detector.h"
#include "replication/groups/group_discovery.h"
#include "replication/groups/group_driver.h"
#include "replication/groups/group_lane.h"
#include "replication/inbound.h"
#include "replication/wire.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/valid.h"
#include "storage/lives.h"
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/inputs.pb-c.h"
#include "tests/fuzz/support/mutator.h"
#include "tests/fuzz/support/states.h"
#include "tests/fuzz/support/witness_plain.h"

#include <stdlib.h>
#include <string.h>

enum { STEPS_MAX = 6, ROUNDS_MAX = 24, ROUND_MS = 200, PAUSE_MAX_MS = 120000, QUEUE_MAX = 1024 };

const ProtobufCMessageDescriptor *const fuzz_input_type = &fuzz__exchange__descriptor;

static struct member {
    const struct recorded_state *state;
    struct txn *txn;
    struct apply_context applying;
    struct shipper_options options;
    struct group_detector *detector;
    const Fuzz__Exchange *exchange;
    size_t n_played;        /* the steps that have begun */
    const Fuzz__Step *step; /* the latest of them */
    struct peer_call *calls[QUEUE_MAX];
    size_t n_calls;
    struct proposal *proposals[QUEUE_MAX];
    size_t n_proposals;
} member;

static size_t n_accepted;

/* The code under test only passes the node on, and compares it with NULL. */
#define LEADER ((struct node *)&member)

bool fuzz_has_reached_parser(void) {
    return n_accepted > 0;
}

static bool is_witness(const char *region) {
    return strcmp(region, WORLD_WITNESS) == 0;
}

static void wake(void *unused) {
}

/* --- The state machine --- */

static void apply(struct proposal *proposal) {
    size_t used = 0;

    member.applying.seq += 1U << SEQ_PLACE_BITS;
    CHECK(command_apply(member.txn, &member.applying, proposal->command.data, proposal->command.len,
                        &used, &proposal->result) == OK);
    proposal->code = OK;
    if (proposal->result->code == OK &&
        (proposal->type == COMMAND_GROUP_RECEIVE || proposal->type == COMMAND_GROUP_ANSWERED)) {
        n_accepted++;
    }
}

/* Proposals wait until their proposer has returned, because its view would change otherwise. */
static void apply_proposals(void) {
    for (size_t i = 0; i < member.n_proposals; i++) {
        apply(member.proposals[i]);
        member.proposals[i]->done_cb(member.proposals[i]);
    }
    member.n_proposals = 0;
}

static void begin_applying(void) {
    const struct view *view = txn_view(member.txn);
    Redoubt__Lives *lives = NULL;
    uint64_t applied = 0;

    CHECK(view_level(view, &member.applying.level) == OK && view_applied(view, &applied) == OK &&
          view_lives(view, &lives) == OK);
    member.applying.region = member.state->region;
    member.applying.seq = applied << SEQ_PLACE_BITS;
    if (lives != NULL && lives->n_items > 0) {
        member.applying.revisions = lives->items[lives->n_items - 1]->revisions;
        member.applying.generations = lives->items[lives->n_items - 1]->generations;
    }
    redoubt__lives__free_unpacked(lives, NULL);
}

/* --- The functions that the linker puts in place of the product's --- */

struct view *__real_view_new(struct engine *engine);
void __real_view_free(struct view *view);

struct view *__wrap_view_new(struct engine *engine) {
    return member.txn != NULL ? (struct view *)(uintptr_t)txn_view(member.txn)
                              : __real_view_new(engine);
}

void __wrap_view_free(struct view *view) {
    if (member.txn == NULL) {
        __real_view_free(view);
    }
}

enum errc __wrap_node_propose(struct node *node, struct proposal *proposal) {
    CHECK(member.n_proposals < QUEUE_MAX);
    member.proposals[member.n_proposals++] = proposal;
    return OK;
}

void __wrap_node_status(const struct node *node, struct node_status *ret) {
    *ret = (struct node_status){.ready = true};
}

enum errc __wrap_peer_client_call(struct peer_client *client, struct peer_call *call) {
    if (member.n_calls == QUEUE_MAX) {
        return ERR_BUSY;
    }
    member.calls[member.n_calls++] = call;
    return OK;
}

bool __wrap_peer_client_knows(const struct peer_client *client, const char *region) {
    return !is_witness(region);
}

bool __wrap_peer_client_is_paused(const struct peer_client *client, const char *region) {
    return false;
}

bool __wrap_peer_regions_have_witness(struct peer_regions *regions, const char *name) {
    return is_witness(name);
}

const struct job_host *__wrap_job_host(const struct job *job) {
    static const struct job_host host = {.world = &recorded_world};

    return &host;
}

const char *__wrap_job_peer(const struct job *job) {
    return member.step->sender;
}

enum errc __wrap_job_propose(struct job *job, struct proposal *proposal) {
    if (proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    apply(proposal);
    return OK;
}

/* --- The network --- */

static void encode(const Fuzz__Step *step, const ProtobufCMessage *message, struct buf *out) {
    (void)wire_append(out, message);
    if (step->tail.len > 0) {
        buf_append(out, step->tail.data, step->tail.len);
    }
}

/* Answers a probe with the region's latest opinions. Every other call without an answer fails. */
static void end_calls(void) {
    for (size_t i = 0; i < member.n_calls; i++) {
        struct peer_call *call = member.calls[i];

        for (size_t k = member.n_played; call->is_probe && call->status == 0 && k-- > 0;) {
            const Fuzz__Step *step = member.exchange->steps[k];

            if (step->opinions != NULL && step->sender != NULL &&
                strcmp(step->sender, call->region) == 0) {
                encode(step, &step->opinions->base, &call->response);
                call->status = 200;
            }
        }
        call->code = call->status != 0 ? OK : ERR_REGION_UNREACHABLE;
        call->is_unsent = call->status == 0;
        call->done_cb(call);
    }
    member.n_calls = 0;
}

/* --- Steps --- */

/* Follows api/peer/replicate_endpoint.c. */
static void receive(const char *sender, const struct buf *body) {
    struct page_position position = {.stream = 0};
    bool wants_groups = false, is_prerequisite = true;
    const struct inbound_context context = {.region = member.state->region,
                                            .peer_region = sender,
                                            .engine = member.state->engine,
                                            .keyring = member.state->keyring,
                                            .world = &recorded_world,
                                            .is_trusted = !is_witness(sender),
                                            .is_witness = is_witness(member.state->region),
                                            .is_from_witness = is_witness(sender),
                                            .position = &position,
                                            .wants_groups = &wants_groups};
    AUTO(buf_fini) struct buf answer;

    buf_init(&answer, LIMIT_PEER_BODY);
    for (unsigned i = 0; is_prerequisite && i <= LIMIT_BATCH_ITEMS; i++) {
        struct proposal *proposal = NULL;
        struct err err;

        if (inbound_prepare(&context, sender, body->data, body->len, &proposal, &is_prerequisite,
                            &err) != OK) {
            return;
        }
        (void)page_is_early(&position);
        page_note_proposed(&position);
        apply(proposal);
        if (!is_prerequisite && inbound_answer(&context, proposal->result, &answer) == OK) {
            Redoubt__WireVerdicts *read =
                redoubt__wire_verdicts__unpack(NULL, answer.len, answer.data);

            CHECK(read != NULL);
            redoubt__wire_verdicts__free_unpacked(read, NULL);
        }
        proposal_free(proposal);
    }
}

/* Sends a report of the group `id` to the sender, who responds with `body`. */
static void ask(const char *sender, uint64_t id, const struct buf *body) {
    const struct view *view = txn_view(member.txn);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

    CHECK(view_all_groups(view, &groups) == OK && view_group_log(view, id, &log) == OK);
    const struct group_message message = {.view = view,
                                          .keyring = member.state->keyring,
                                          .region = member.state->region,
                                          .group = groups_find_id(groups, id),
                                          .log = log,
                                          .to = log != NULL ? group_peer(log, sender) : NULL,
                                          .is_to_witness = is_witness(sender)};
    if (message.group == NULL || message.to == NULL) {
        return;
    }
    struct group_lanes lanes = {.options = &member.options,
                                .wake = wake,
                                .applied = mailbox_new(1),
                                .leader = LEADER,
                                .now_ms = world_mono_ms(&recorded_world)};
    struct group_lane *lane = group_lane_new(&lanes, id, sender);

    CHECK(lanes.applied != NULL && lane != NULL);
    if (group_lane_send(lane, &message, &(struct group_sources){.n = 0}, 0)) {
        buf_append(&member.calls[0]->response, body->data, body->len);
        member.calls[0]->status = 200;
        end_calls();
        group_lane_take_answers(lane);
        apply_proposals();
        group_lanes_take_applied(&lanes);
    }
    group_lane_free(lane);
    mailbox_free(lanes.applied);
}

static void deliver(Fuzz__Step *step) {
    Redoubt__WireBatch *request = step->request;
    Redoubt__GroupReport *report = request != NULL ? request->group : step->response->group;
    const uint64_t id = report != NULL ? report->id : 0;
    struct witness_seal seal;
    const bool seals = step->is_plain && report != NULL && is_witness(step->sender);
    AUTO(buf_fini) struct buf body;
    char names[REGION_LIST] = "";

    if (seals) {
        witness_seal_init(&seal, txn_view(member.txn), member.state->keyring, id);
        witness_convert(&seal, WITNESS_SEALED, report,
                        request != NULL ? request->group_items : NULL,
                        request != NULL ? request->n_group_items : 0);
    }
    buf_init(&body, LIMIT_PEER_BODY);
    encode(step, request != NULL ? &request->base : &step->response->base, &body);
    if (seals) {
        witness_seal_fini(&seal);
    }
    if (request != NULL) {
        receive(step->sender, &body);
    } else if (report != NULL) {
        ask(step->sender, id, &body);
    } else if (!is_witness(step->sender)) {
        CHECK(group_discovery_join(NULL, &body, names));
    }
}

/* A new driver has no message in flight, so it writes to each member that has something to get. */
static void drive(void) {
    struct group_driver *driver = group_driver_new(&member.options, wake, NULL);

    CHECK(driver != NULL);
    (void)group_driver_tick(driver, LEADER, true);
    end_calls();
    apply_proposals();
    group_driver_free(driver);
}

static void detect(const char *sender, unsigned rounds) {
    AUTO(buf_fini) struct buf answer;

    for (unsigned i = 0; i < rounds; i++) {
        (void)group_detector_tick(member.detector, LEADER, true);
        end_calls();
        apply_proposals();
        recorded_world_advance(ROUND_MS);
    }
    buf_init(&answer, LIMIT_HTTP_BODY);
    (void)group_detector_answer(member.detector, sender, 0, &answer);
}

/* `redoubt status` and the metrics compute with the numbers that the members have reported. */
static void summarize(void) {
    const int64_t now_ms = world_wall_ms(&recorded_world);
    struct group_summary *summaries = NULL;
    struct identities_summary identities;
    size_t n = 0;

    CHECK(group_summaries_read(NULL, &(struct group_conflicts){.n = 0}, now_ms, &summaries, &n) ==
              OK &&
          group_summary_of_identities(NULL, now_ms, &identities) == OK);
    free(summaries);
}

static void play_step(enum sender_kind kind, Fuzz__Step *step) {
    member.step = step;
    member.n_played++;
    /* The sender's name comes from its certificate. */
    if (!region_name_is_valid(step->sender) || strcmp(step->sender, member.state->region) == 0 ||
        is_witness(step->sender) != (kind == FROM_WITNESS)) {
        step->opinions = NULL;
        return;
    }
    recorded_world_advance(step->pause_ms % PAUSE_MAX_MS);
    if (step->request != NULL || step->response != NULL) {
        deliver(step);
    }
    detect(step->sender, step->rounds % ROUNDS_MAX + 1);
    drive();
    summarize();
}

void member_play(enum sender_kind kind, const uint8_t *data, size_t size) {
    AUTO(arena_fini) struct arena arena;

    arena_init(&arena, STEPS_MAX * (size_t)LIMIT_PEER_BODY);
    ProtobufCAllocator allocator = op_allocator(&arena);
    const Fuzz__Exchange *exchange = fuzz__exchange__unpack(&allocator, size, data);

    if (exchange == NULL) {
        return;
    }
    const struct recorded_state *state = recorded_state_get(exchange->state);

    member = (struct member){.state = state,
                             .txn = txn_new(state->engine),
                             .exchange = exchange,
                             .options = {.region = state->region,
                                         .engine = state->engine,
                                         .keyring = state->keyring,
                                         .world = &recorded_world}};
    member.detector = group_detector_new(&member.options, wake, NULL);
    CHECK(member.detector != NULL);
    begin_applying();
    for (size_t i = 0; i < exchange->n_steps && i < STEPS_MAX; i++) {
        play_step(kind, exchange->steps[i]);
    }
    group_detector_free(member.detector);
    txn_free(member.txn);
    member.txn = NULL;
}

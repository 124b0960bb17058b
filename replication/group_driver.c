#include "replication/group_driver.h"

#include "base/log.h"
#include "base/metrics.h"
#include "replication/group_page.h"
#include "replication/wire.h"
#include "state/commands/group_report.h"
#include "state/commands/group_step.h"
#include "state/commands/group_valid.h"
#include "storage/engine/key.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LANES_MAX = LIMIT_GROUPS * (2 * LIMIT_GROUP_MEMBERS + 2),
    IDLE_MS = 60 * 1000,
    POLL_MS = 100, /* between two checks of a group's timeouts */
    /* Under load a page collects the changes of this long, and so saves commits in both regions. */
    GAP_MS = 5,
    BACKOFF_MAX_MS = 500,
    NEWS_MS = 100,  /* a member learns this soon how far the other members are */
    CALL_MS = 4000, /* a call may take this long, and a millisecond more for each BYTES_PER_MS */
    BYTES_PER_MS = 64,
    PROPOSAL_WAIT_MS = 100,
};

enum lane_state { LANE_IDLE, LANE_CALLING, LANE_ANSWERED, LANE_PROPOSING };

/* One exchange at a time between this region and one member of one group. The lane of a group's own
 * steps has an empty region. Times are monotonic. */
struct lane {
    struct group_driver *driver;
    uint64_t id;
    char region[LIMIT_REGION_NAME + 1];
    enum lane_state state;
    struct peer_call *call; /* owned in LANE_ANSWERED */
    bool is_used;           /* the last scan of the groups has met this lane */
    bool is_failing;
    bool is_rotating; /* a rotation attempt ran when the message was sent, or no handover was due */
    uint64_t sent_ms, ended_ms;
    uint64_t pending_ms; /* when the member's pending names were last sent */
    unsigned backoff_ms;
    /* Digests of the state when the last message was sent. */
    uint64_t epoch, situation, news;
    struct group_sent sent; /* valid in LANE_CALLING */
};

struct group_driver {
    const struct shipper_options *options;
    void (*wake)(void *arg);
    void *arg;
    struct mailbox *applied; /* proposals that are back */
    struct lane *lanes[LANES_MAX];
    size_t n_lanes;
    bool has_no_groups; /* spares the ticks of most regions a read of the state */
    /* Is false while a tick reads the state, so that no write falls between the two. */
    atomic_bool ignores_writes;
    /* These members are valid during a tick. */
    bool has_waiting_lane; /* a write would make an idle lane send earlier */
    struct node *leader;
    uint64_t now_ms;
    unsigned wait_ms;
};

struct group_driver *group_driver_new(const struct shipper_options *options,
                                      void (*wake)(void *arg), void *arg) {
    struct group_driver *driver = calloc(1, sizeof(*driver));

    if (driver == NULL) {
        return NULL;
    }
    *driver = (struct group_driver){
        .options = options, .wake = wake, .arg = arg, .applied = mailbox_new(1)};
    if (driver->applied == NULL) {
        free(driver);
        return NULL;
    }
    return driver;
}

/* Returns true if the time has come, and otherwise makes the tick run then. */
static bool is_time(struct group_driver *driver, uint64_t at_ms) {
    if (at_ms > driver->now_ms && at_ms - driver->now_ms < driver->wait_ms) {
        driver->wait_ms = (unsigned)(at_ms - driver->now_ms);
    }
    return at_ms <= driver->now_ms;
}

/* Returns NULL if there is no room; a later tick then tries again. */
static struct lane *lane_of(struct group_driver *driver, uint64_t id, const char *region) {
    struct lane *lane = NULL;

    for (size_t i = 0; lane == NULL && i < driver->n_lanes; i++) {
        if (driver->lanes[i]->id == id && strcmp(driver->lanes[i]->region, region) == 0) {
            lane = driver->lanes[i];
        }
    }
    if (lane == NULL && driver->n_lanes < LANES_MAX) {
        lane = calloc(1, sizeof(*lane));
        if (lane != NULL) {
            *lane = (struct lane){.driver = driver, .id = id};
            (void)snprintf(lane->region, sizeof(lane->region), "%.*s", LIMIT_REGION_NAME, region);
            driver->lanes[driver->n_lanes++] = lane;
        }
    }
    if (lane != NULL) {
        lane->is_used = true;
    }
    return lane;
}

static void lane_end(struct lane *lane) {
    peer_call_free(lane->call);
    lane->call = NULL;
    lane->state = LANE_IDLE;
    lane->ended_ms = lane->driver->now_ms;
}

/* Logs the beginning and the end of an outage. `reason` is NULL after a success. */
static void lane_set_failure(struct lane *lane, const char *reason) {
    if (reason != NULL && !lane->is_failing) {
        LOG_WARN("group.unreachable", F_STR("to", lane->region), F_STR("reason", reason));
    } else if (reason == NULL && lane->is_failing) {
        LOG_INFO("group.restored", F_STR("to", lane->region));
    }
    lane->is_failing = reason != NULL;
}

/* Runs on the Raft thread. */
static void proposal_done(struct proposal *proposal) {
    const struct group_driver *driver = ((const struct lane *)proposal->arg)->driver;
    void (*wake)(void *arg) = driver->wake;
    void *arg = driver->arg;

    mailbox_push_reply(driver->applied, &proposal->message);
    wake(arg);
}

static void lane_propose(struct lane *lane, enum command_type type,
                         const ProtobufCMessage *command) {
    struct proposal *proposal = proposal_new(type, command);

    lane_end(lane);
    if (proposal == NULL) {
        return;
    }
    proposal->done_cb = proposal_done;
    proposal->arg = lane;
    proposal->is_backlog = true;
    lane->state = LANE_PROPOSING;
    if (node_propose(lane->driver->leader, proposal) != OK) {
        proposal_free(proposal);
        lane->state = LANE_IDLE;
        lane->backoff_ms = POLL_MS;
    }
}

static void take_applied(struct group_driver *driver) {
    struct message *message = mailbox_drain(driver->applied);

    while (message != NULL) {
        struct proposal *proposal = CONTAINER_OF(message, struct proposal, message);
        struct lane *lane = proposal->arg;
        message = message->next;
        if (proposal->code != OK || proposal->result->code != OK) {
            lane->backoff_ms = POLL_MS;
        }
        lane_end(lane);
        proposal_free(proposal);
    }
}

static void record_report(struct lane *lane, Redoubt__GroupReport *report) {
    Redoubt__GroupAnswered command = REDOUBT__GROUP_ANSWERED__INIT;

    command.region = lane->region;
    command.report = report;
    FIELD_SET(&command, is_rotating, lane->is_rotating);
    FIELD_SET(&command, now_ms, world_wall_ms(lane->driver->options->world));
    lane_propose(lane, COMMAND_GROUP_ANSWERED, &command.base);
}

static void take_answer(struct lane *lane) {
    const struct peer_call *call = lane->call;
    char reason[GROUP_REFUSAL_MAX];
    Redoubt__WireVerdicts *answer = NULL;
    struct wire_memory memory;
    struct group_report refusal;

    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    if (call->code != OK) {
        lane_set_failure(lane, call->error);
        lane_end(lane);
    } else if (call->status != 200) {
        peer_call_refusal(call, reason, sizeof(reason));
        lane_set_failure(lane, reason);
        lane_end(lane);
    } else if (wire_read_verdicts(&memory, call->response.data, call->response.len, &answer) !=
                   OK ||
               (answer->group != NULL &&
                (!group_report_is_valid(answer->group) || answer->group->id != lane->id))) {
        lane_set_failure(lane, "the response does not match the message");
        lane_end(lane);
    } else {
        lane_set_failure(lane, NULL);
        group_report_refuse(&refusal, lane->id, lane->region,
                            "The region's level is too low for failover groups.");
        record_report(lane, answer->group != NULL ? answer->group : &refusal.message);
    }
    redoubt__wire_verdicts__free_unpacked(answer, &memory.allocator);
}

static void call_done(struct peer_call *call) {
    struct lane *lane = call->arg;

    lane->state = LANE_ANSWERED;
    lane->driver->wake(lane->driver->arg);
}

static uint64_t epoch_digest(const Redoubt__GroupEpoch *epoch) {
    return epoch != NULL ? ((uint64_t)epoch->began_ms * 1021 + epoch->round) * 1021 + epoch->term
                         : 0;
}

/* Writes the message into the lane's call. It may copy items from the calls of the group's other
 * lanes, if they were sent in the same epoch. */
static enum errc write_body(struct lane *lane, const struct group_message *message) {
    const struct group_driver *driver = lane->driver;
    struct group_sources sources = {.n = 0};

    lane->epoch = epoch_digest(message->group->epoch);
    for (size_t i = 0; i < driver->n_lanes && sources.n < ARRAY_LEN(sources.pages); i++) {
        const struct lane *other = driver->lanes[i];
        if (other->id == lane->id && other->state == LANE_CALLING && other->epoch == lane->epoch) {
            sources.pages[sources.n++] = &other->sent;
        }
    }
    buf_fini(&lane->call->body);
    buf_init(&lane->call->body, LIMIT_PEER_BODY);
    lane->sent.body = &lane->call->body;
    lane->sent.n_items = 0;
    return group_message_write(message, &sources, &lane->sent);
}

static void lane_send(struct lane *lane, const struct group_message *message) {
    const struct shipper_options *options = lane->driver->options;
    const Redoubt__Group *group = message->group;
    struct peer_call *call = peer_call_new();
    enum errc code = call != NULL ? OK : ERR_NO_MEMORY;

    lane->call = call;
    lane->sent_ms = lane->driver->now_ms;
    lane->pending_ms = message->sends_pending ? lane->sent_ms : lane->pending_ms;
    /* No attempt begins during a handover, so one that is not running now cannot be missed. */
    lane->is_rotating = group->handover == NULL ||
                        (options->is_rotating != NULL &&
                         options->is_rotating(options->is_rotating_arg, group->config->account,
                                              group->config->prefix));
    code = code == OK ? write_body(lane, message) : code;
    if (code == OK) {
        call->region = lane->region;
        call->path = WIRE_PATH;
        call->content_type = WIRE_CONTENT_TYPE;
        call->timeout_ms = CALL_MS + (unsigned)(call->body.len / BYTES_PER_MS);
        call->done_cb = call_done;
        call->arg = lane;
        lane->state = LANE_CALLING;
        metric_add_at(METRIC_SHIP_BYTES, metrics_place(METRIC_BY_REGION, lane->region),
                      (int64_t)call->body.len);
        code = peer_client_call(options->client, call);
    }
    if (code != OK) {
        lane_set_failure(lane, code == ERR_INVALID_PARAMETER ? "the region is not a peer"
                                                             : errc_sentence(code));
        lane_end(lane);
        (void)is_time(lane->driver, lane->driver->now_ms + POLL_MS);
    }
}

static uint64_t digest_of(const uint64_t *numbers, size_t n) {
    return key_hash(0, numbers, n * sizeof(*numbers));
}

/* Changes whenever an exchange has made progress, or this region has something else to say. */
static uint64_t situation_of(const struct group_message *message) {
    const Redoubt__Group *group = message->group;
    const Redoubt__GroupPeer *to = message->to;
    const uint64_t numbers[] = {
        epoch_digest(group->epoch),
        epoch_digest(group->promised),
        group->handover != NULL ? epoch_digest(group->handover->epoch) : 0,
        group->handover != NULL && group->handover->is_fenced,
        group->config->version,
        message->has_page,
        epoch_digest(to->epoch),
        epoch_digest(to->promised),
        to->version,
        to->cursor,
        to->pending,
        to->failed,
        (uint64_t)to->is_confirmed,
    };

    return digest_of(numbers, ARRAY_LEN(numbers));
}

/* Changes whenever the primary learns something about the third members. */
static uint64_t news_of(const struct group_message *message) {
    uint64_t news = 0;

    for (size_t i = 0; i < message->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = message->log->peers[i];
        const uint64_t numbers[] = {news, epoch_digest(peer->epoch), peer->cursor, peer->pending};
        news = peer != message->to ? digest_of(numbers, ARRAY_LEN(numbers)) : news;
    }
    return news;
}

/* Fills in what the primary sends. Returns true if the member should get it at once. */
static bool plan_as_primary(const struct lane *lane, struct group_message *message) {
    const Redoubt__Group *group = message->group;
    const Redoubt__GroupPeer *to = message->to;
    const Redoubt__GroupMember *member = group_find_member(group->config, to->region);
    const bool agrees = group_peer_agrees(group, to);

    /* Only a region that is known to be a member gets values. A first copy waits for the adoption,
     * because until then the primary cannot tell which names the group does not have. */
    message->has_page = member != NULL && to->epoch != NULL && !to->has_left && !to->is_busy &&
                        !group->is_settling && !lane->is_failing &&
                        (to->has_copy || (agrees && !message->log->has_scan));
    message->sends_pending =
        agrees && (to->pending > to->failed ||
                   lane->driver->now_ms - lane->pending_ms >= LIMIT_GROUP_HEARTBEAT_MS);
    if (to->has_left || (to->refusal != NULL && lane->backoff_ms >= BACKOFF_MAX_MS)) {
        return false;
    }
    return !agrees || to->version != group->config->version || to->is_busy || !to->has_copy ||
           !to->is_confirmed || to->complete < message->head || to->pending > to->failed ||
           lane->is_failing ||
           (group->handover != NULL && strcmp(group->handover->epoch->region, to->region) == 0);
}

/* Fills in what another member sends. Returns true if it has something to send at once. */
static bool plan_as_member(struct group_message *message) {
    const Redoubt__Group *group = message->group;
    const Redoubt__GroupPeer *to = message->to;

    if (group->is_leaving) {
        return strcmp(group->epoch->region, message->region) == 0 && !to->has_left;
    }
    if (group_is_sought_by(group, message->region)) {
        return !to->has_answered || (!to->has_left && !group_peer_agrees(group, to));
    }
    if (group_is_sought_by(group, to->region) && !to->has_left &&
        !(group_peer_agrees(group, to) && to->has_pulled)) {
        message->has_page = group_peer_agrees(group, to) && !group_is_busy(group, message->log);
        return true;
    }
    return !to->has_answered;
}

static bool primary_is_silent(const struct group_message *message) {
    const Redoubt__GroupPeer *primary = group_peer(message->log, message->group->promised->region);

    return primary == NULL || primary->heard_ms == 0 ||
           group_has_waited(primary->heard_ms, message->now_ms, LIMIT_GROUP_SILENCE_MS);
}

static void drive_member(struct lane *lane, struct group_message *message) {
    struct group_driver *driver = lane->driver;
    const bool leads = group_is_led_by(message->group, message->region);
    const bool is_urgent = leads ? plan_as_primary(lane, message) : plan_as_member(message);
    const uint64_t situation = situation_of(message);
    const uint64_t news = leads ? news_of(message) : 0;
    /* A message that has changed nothing is repeated at growing intervals. */
    const bool is_repeated = situation == lane->situation;
    uint64_t at_ms = lane->sent_ms + LIMIT_GROUP_HEARTBEAT_MS;

    driver->has_waiting_lane = driver->has_waiting_lane || !is_urgent;
    if (is_urgent) {
        at_ms = is_repeated ? lane->ended_ms + lane->backoff_ms : lane->sent_ms + GAP_MS;
    } else if (news != lane->news) {
        at_ms = lane->sent_ms + NEWS_MS;
    } else if (!leads && !primary_is_silent(message)) {
        (void)is_time(driver, driver->now_ms + LIMIT_GROUP_HEARTBEAT_MS);
        return;
    }
    if (!is_time(driver, at_ms)) {
        return;
    }
    lane->backoff_ms = is_urgent && is_repeated ? 2 * lane->backoff_ms + GAP_MS : GAP_MS;
    lane->backoff_ms = lane->backoff_ms < BACKOFF_MAX_MS ? lane->backoff_ms : BACKOFF_MAX_MS;
    lane->situation = situation;
    lane->news = news;
    lane_send(lane, message);
}

static void drive_steps(struct group_driver *driver, const struct group_message *message) {
    const Redoubt__Group *group = message->group;
    struct lane *lane = lane_of(driver, group->id, "");
    Redoubt__GroupStep step = REDOUBT__GROUP_STEP__INIT;

    if (lane != NULL && lane->state == LANE_IDLE &&
        group_step_is_due(group, message->log, message->region, message->now_ms) &&
        is_time(driver, lane->ended_ms + lane->backoff_ms)) {
        FIELD_SET(&step, id, group->id);
        FIELD_SET(&step, now_ms, message->now_ms);
        lane->backoff_ms = 0;
        lane_propose(lane, COMMAND_GROUP_STEP, &step.base);
    }
    if (group->is_leaving || group->handover != NULL || !group->is_confirmed ||
        group_is_sought_by(group, message->region) || (lane != NULL && lane->backoff_ms > 0)) {
        (void)is_time(driver, driver->now_ms + POLL_MS);
    }
}

static enum errc drive_group(struct group_driver *driver, struct group_message base) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    enum errc code = view_group_log(base.view, base.group->id, &log);

    if (code == OK) {
        code = log != NULL ? view_group_head(base.view, base.group->id, &base.head) : ERR_CORRUPT;
    }
    if (code != OK) {
        return code;
    }
    base.log = log;
    drive_steps(driver, &base);
    for (size_t i = 0; i < log->n_peers; i++) {
        struct lane *lane = lane_of(driver, base.group->id, log->peers[i]->region);
        struct group_message message = base;
        message.to = log->peers[i];
        message.after = message.to->cursor;
        if (lane != NULL && lane->state == LANE_IDLE &&
            !peer_client_is_paused(driver->options->client, lane->region)) {
            drive_member(lane, &message);
        }
    }
    (void)is_time(driver, driver->now_ms + LIMIT_GROUP_HEARTBEAT_MS);
    return OK;
}

static void drive_groups(struct group_driver *driver) {
    const struct shipper_options *options = driver->options;
    struct group_message base = {.keyring = options->keyring,
                                 .region = options->region,
                                 .now_ms = world_wall_ms(options->world)};
    struct view *view = view_new(options->engine);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;

    base.view = view;
    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        base.group = groups->items[i];
        code = drive_group(driver, base);
    }
    view_free(view);
    driver->has_no_groups = code == OK && groups == NULL;
    if (code != OK) {
        LOG_ERROR("group.unreadable", F_STR("error", errc_sentence(code)));
        (void)is_time(driver, driver->now_ms + LIMIT_GROUP_HEARTBEAT_MS);
    }
}

static void drop_unused_lanes(struct group_driver *driver) {
    size_t n = 0;

    for (size_t i = 0; i < driver->n_lanes; i++) {
        struct lane *lane = driver->lanes[i];
        if (lane->is_used || lane->state != LANE_IDLE) {
            lane->is_used = false;
            driver->lanes[n++] = lane;
        } else {
            free(lane);
        }
    }
    driver->n_lanes = n;
}

unsigned group_driver_tick(struct group_driver *driver, struct node *leader, bool has_changed) {
    atomic_store(&driver->ignores_writes, false);
    driver->has_no_groups = driver->has_no_groups && leader != NULL && !has_changed;
    if (driver->n_lanes == 0 && (driver->has_no_groups || leader == NULL)) {
        return IDLE_MS;
    }
    driver->leader = leader;
    driver->now_ms = world_mono_ms(driver->options->world);
    driver->wait_ms = IDLE_MS;
    driver->has_waiting_lane = false;
    take_applied(driver);
    for (size_t i = 0; i < driver->n_lanes; i++) {
        if (driver->lanes[i]->state == LANE_ANSWERED) {
            (leader != NULL ? take_answer : lane_end)(driver->lanes[i]);
        }
    }
    if (leader != NULL) {
        drive_groups(driver);
    }
    drop_unused_lanes(driver);
    atomic_store(&driver->ignores_writes, !driver->has_waiting_lane);
    return driver->wait_ms;
}

bool group_driver_awaits_writes(const struct group_driver *driver) {
    return !atomic_load(&driver->ignores_writes);
}

void group_driver_free(struct group_driver *driver) {
    if (driver == NULL) {
        return;
    }
    struct pollfd applied = {.fd = mailbox_fd(driver->applied), .events = POLLIN};

    for (size_t i = 0; i < driver->n_lanes; i++) {
        for (take_applied(driver); driver->lanes[i]->state == LANE_PROPOSING;
             take_applied(driver)) {
            (void)poll(&applied, 1, PROPOSAL_WAIT_MS);
        }
    }
    for (size_t i = 0; i < driver->n_lanes; i++) {
        peer_call_free(driver->lanes[i]->call);
        free(driver->lanes[i]);
    }
    mailbox_free(driver->applied);
    free(driver);
}

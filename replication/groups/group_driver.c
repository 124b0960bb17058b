#include "replication/groups/group_driver.h"

#include "base/log.h"
#include "base/shifted_world.h"
#include "base/text.h"
#include "replication/groups/group_lane.h"
#include "state/commands/groups/group_step.h"
#include "storage/engine/key.h"
#include "storage/groups/group_quorum.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum {
    LANES_MAX = ALL_GROUPS_MAX * (2 * LIMIT_GROUP_MEMBERS + 2),
    IDLE_MS = 60 * 1000,
    /* Under load a page collects the changes of this long, and so saves commits in both regions. */
    GAP_MS = 5,
    BACKOFF_MAX_MS = 500,
    NEWS_MS = 100,       /* a member learns this soon how far the other members are */
    WARM_MS = 40 * 1000, /* below the time after which an unused connection is closed */
    PROPOSAL_WAIT_MS = 100,
};

struct group_driver {
    struct group_lanes shared;
    struct group_lane *lanes[LANES_MAX];
    size_t n_lanes;
    bool has_no_groups; /* spares the ticks of most regions a read of the state */
    /* Is false while a tick reads the state, so that no write falls between the two. */
    atomic_bool ignores_writes;
    /* These members are valid during a tick. */
    bool has_waiting_lane; /* a write would make a lane send earlier */
    unsigned wait_ms;
    int64_t shift_ms; /* world_shift_ms */
};

struct group_driver *group_driver_new(const struct shipper_options *options,
                                      void (*wake)(void *arg), void *arg) {
    struct group_driver *driver = calloc(1, sizeof(*driver));

    if (driver == NULL) {
        return NULL;
    }
    driver->shared = (struct group_lanes){
        .options = options, .wake = wake, .arg = arg, .applied = mailbox_new(1)};
    if (driver->shared.applied == NULL) {
        free(driver);
        return NULL;
    }
    return driver;
}

/* Returns true if the time has come, and otherwise makes the tick run then. */
static bool is_time(struct group_driver *driver, uint64_t at_ms) {
    if (at_ms > driver->shared.now_ms && at_ms - driver->shared.now_ms < driver->wait_ms) {
        driver->wait_ms = (unsigned)(at_ms - driver->shared.now_ms);
    }
    return at_ms <= driver->shared.now_ms;
}

/* Returns NULL if there is no room; a later tick then tries again. */
static struct group_lane *lane_of(struct group_driver *driver, uint64_t id, const char *region) {
    struct group_lane *lane = NULL;

    for (size_t i = 0; lane == NULL && i < driver->n_lanes; i++) {
        if (driver->lanes[i]->id == id && strcmp(driver->lanes[i]->region, region) == 0) {
            lane = driver->lanes[i];
        }
    }
    if (lane == NULL && driver->n_lanes < LANES_MAX) {
        lane = group_lane_new(&driver->shared, id, region);
        if (lane != NULL) {
            driver->lanes[driver->n_lanes++] = lane;
        }
    }
    if (lane != NULL) {
        lane->is_used = true;
    }
    return lane;
}

static uint64_t epoch_digest(const Redoubt__GroupEpoch *epoch) {
    return epoch != NULL ? ((uint64_t)epoch->began_ms * 1021 + epoch->round) * 1021 + epoch->term
                         : 0;
}

static uint64_t digest_of(const uint64_t *numbers, size_t n) {
    return key_hash(0, numbers, n * sizeof(*numbers));
}

/* Changes whenever this region has something else to say, apart from new writes. */
static uint64_t stance_of(const struct group_message *message) {
    const Redoubt__Group *group = message->group;
    const bool is_fenced = group->handover != NULL && group->handover->is_fenced;
    const uint64_t numbers[] = {
        epoch_digest(group->epoch),
        epoch_digest(group->promised),
        group->handover != NULL ? epoch_digest(group->handover->epoch) : 0,
        is_fenced,
        /* In a majority group the offer waits for this. */
        is_fenced && group->config->acks_majority &&
            group_majority_has(group, message->log, message->head),
        group->config->version,
        message->has_page,
    };

    return digest_of(numbers, ARRAY_LEN(numbers));
}

/* Changes with the stance, and whenever an exchange has made progress. */
static uint64_t situation_of(const struct group_message *message) {
    const Redoubt__GroupPeer *to = message->to;
    const char *suspects = to->suspects_cursor != NULL ? to->suspects_cursor : "";
    const char *staged = to->staged != NULL && to->staged->after != NULL ? to->staged->after : "";
    const uint64_t numbers[] = {
        stance_of(message),
        epoch_digest(to->epoch),
        epoch_digest(to->promised),
        to->version,
        to->cursor,
        to->pending,
        to->failed,
        (uint64_t)to->is_confirmed,
        to->life,
        (uint64_t)to->is_recovering,
        (uint64_t)to->knows_promises,
        key_hash(0, suspects, strlen(suspects)),
        to->marked,
        key_hash(to->staged != NULL ? to->staged->revision : 0, staged, strlen(staged)),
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
static bool plan_as_primary(const struct group_lane *lane, struct group_message *message) {
    const Redoubt__Group *group = message->group;
    const Redoubt__GroupPeer *to = message->to;
    const Redoubt__GroupMember *member = group_find_participant(group->config, to->region);
    const bool agrees = group_peer_agrees(group, to);
    /* Only a response shows that a restarted member counts for a majority again. */
    const bool is_recovering = !to->knows_promises || (to->is_recovering && to->pending == 0);

    /* Only a region that is known to be a member gets values. A first copy waits for the adoption,
     * because until then the primary cannot tell which names the group does not have. */
    message->has_page = member != NULL && to->epoch != NULL && !to->has_left && !to->is_busy &&
                        !group->is_settling && !lane->is_failing &&
                        (to->has_copy || (agrees && !message->log->has_scan));
    message->sends_pending =
        agrees && (to->pending > to->failed ||
                   lane->lanes->now_ms - lane->pending_ms >= LIMIT_GROUP_HEARTBEAT_MS);
    if (to->has_left || (to->refusal != NULL && lane->backoff_ms >= BACKOFF_MAX_MS)) {
        return false;
    }
    return !agrees || to->version != group->config->version || to->is_busy || !to->has_copy ||
           !to->is_confirmed || to->complete < message->head || to->pending > to->failed ||
           lane->is_failing || (group->config->acks_majority && is_recovering) ||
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
        /* A member that has restarted counts as soon as it reports that it is confirmed. */
        return !to->has_answered || texts_are_equal(message->log->heir, to->region) ||
               (!to->has_left && (!group_peer_agrees(group, to) || !to->is_confirmed));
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

/* The message may copy items from the latest messages of the group's lanes, if they were sent in
 * the same epoch. Returns false if it could not be sent. */
static bool send_message(struct group_driver *driver, struct group_lane *lane,
                         const struct group_message *message, unsigned address) {
    const uint64_t epoch = epoch_digest(message->group->epoch);
    const uint64_t situation = situation_of(message);
    const uint64_t news = group_is_led_by(message->group, message->region) ? news_of(message) : 0;
    struct group_sources sources = {.n = 0};

    for (size_t i = 0; i < driver->n_lanes && sources.n < ARRAY_LEN(sources.pages); i++) {
        const struct group_lane *other = driver->lanes[i];
        if (other->id == lane->id && other->epoch == epoch && group_lane_latest(other) != NULL) {
            sources.pages[sources.n++] = group_lane_latest(other);
        }
    }
    lane->sent_ms = driver->shared.now_ms;
    lane->shift_ms = driver->shift_ms;
    lane->pending_ms = message->sends_pending ? lane->sent_ms : lane->pending_ms;
    lane->head = message->head;
    lane->stance = stance_of(message);
    if (situation != lane->situation || news != lane->news) {
        lane->changed_ms = lane->sent_ms;
    }
    lane->situation = situation;
    lane->news = news;
    if (!group_lane_send(lane, message, &sources, address)) {
        (void)is_time(driver, driver->shared.now_ms + GROUP_POLL_MS);
        return false;
    }
    lane->epoch = epoch;
    return true;
}

/* Returns true if clients wait for the member's response to a page. The pages of a long transfer of
 * the identities depend on each other's responses, and so do all pages of a witness's chain.
 *
 * Clients also wait while a candidate gets this region's rows. Its suspect states follow the rows
 * one page at a time. */
static bool is_pipelined(const struct group_message *message) {
    if (group_is_sought_by(message->group, message->to->region)) {
        return message->has_page && message->log->identities == NULL &&
               message->head > message->to->cursor;
    }
    return message->group->config->acks_majority && message->has_page &&
           message->to->staged == NULL &&
           !(message->is_to_witness && message->log->identities != NULL) &&
           group_is_led_by(message->group, message->region);
}

/* Returns the number of messages that all groups await from the lane's region. The groups share
 * the connections. *ret_groups is the number of these groups, and includes the lane's own. */
static size_t count_awaited(const struct group_driver *driver, const struct group_lane *lane,
                            size_t *ret_groups) {
    size_t awaited = 0;

    *ret_groups = 0;
    for (size_t i = 0; i < driver->n_lanes; i++) {
        const struct group_lane *other = driver->lanes[i];
        if (strcmp(other->region, lane->region) == 0) {
            const size_t n = group_window_awaited(&other->window);
            awaited += n;
            *ret_groups += n > 0 || other == lane ? 1 : 0;
        }
    }
    return awaited;
}

/* A write that finds all connections busy would wait two more round trips for a new one. Copies of
 * a heartbeat open several connections, and keep them from expiring. The groups share them. */
static void keep_warm(struct group_driver *driver, struct group_lane *lane,
                      const struct group_message *message) {
    size_t groups;

    for (size_t i = 0; i < driver->n_lanes; i++) {
        const struct group_lane *other = driver->lanes[i];

        if (strcmp(other->region, lane->region) == 0 && other->warmed_ms != 0 &&
            driver->shared.now_ms - other->warmed_ms < WARM_MS) {
            return;
        }
    }
    lane->warmed_ms = driver->shared.now_ms;
    for (size_t n = count_awaited(driver, lane, &groups); n < GROUP_WINDOW_BURST; n++) {
        if (!group_window_has_room(&lane->window) || !send_message(driver, lane, message, 0)) {
            return;
        }
    }
}

/* Heartbeats also correct news that a late message has replaced, and make a joining member a voter
 * if that had to wait. Tests wait for both, so on a test node the interval after a change starts
 * short, and doubles until it has its usual length. */
static uint64_t heartbeat_ms(const struct group_lane *lane, const struct group_message *message) {
    const uint64_t quiet_ms = lane->sent_ms - lane->changed_ms + 2 * (uint64_t)GAP_MS;

    return message->holds != NULL && group_is_led_by(message->group, message->region) &&
                   quiet_ms < LIMIT_GROUP_HEARTBEAT_MS
               ? quiet_ms
               : LIMIT_GROUP_HEARTBEAT_MS;
}

/* The state shows the member's latest response, so the message begins at the member's cursor. */
static void drive_idle_lane(struct group_driver *driver, struct group_lane *lane,
                            const struct group_message *message, bool is_urgent) {
    const bool leads = group_is_led_by(message->group, message->region);
    /* A held secret keeps the lane repeating itself, which must not delay the other secrets. */
    const bool is_eager = is_pipelined(message) || (message->holds != NULL && message->has_page);
    /* A message that has changed nothing is repeated at growing intervals. */
    const bool is_repeated =
        situation_of(message) == lane->situation && !(is_eager && message->head > lane->head);
    uint64_t at_ms = lane->sent_ms + heartbeat_ms(lane, message);

    driver->has_waiting_lane = driver->has_waiting_lane || !is_urgent || is_eager;
    if (leads && lane->shift_ms != driver->shift_ms) {
        at_ms = 0; /* a jump of the clock has made the last contact look old in both regions */
    } else if (is_urgent && is_repeated) {
        at_ms = lane->ended_ms + lane->backoff_ms;
    } else if (is_urgent) {
        at_ms = lane->sent_ms + (message->group->config->acks_majority ? 0 : GAP_MS);
    } else if (leads && news_of(message) != lane->news) {
        at_ms = lane->sent_ms + (message->holds != NULL ? GAP_MS : NEWS_MS); /* tests wait for it */
    } else if (!leads && !primary_is_silent(message)) {
        (void)is_time(driver, driver->shared.now_ms + LIMIT_GROUP_HEARTBEAT_MS);
        return;
    }
    if (!is_time(driver, at_ms)) {
        return;
    }
    lane->backoff_ms = is_urgent && is_repeated ? 2 * lane->backoff_ms + GAP_MS : GAP_MS;
    lane->backoff_ms = lane->backoff_ms < BACKOFF_MAX_MS ? lane->backoff_ms : BACKOFF_MAX_MS;
    group_window_give_up(&lane->window);
    if (send_message(driver, lane, message, 0) && !is_urgent && is_pipelined(message)) {
        keep_warm(driver, lane, message);
    }
}

static void extend_chain(struct group_driver *driver, struct group_lane *lane,
                         struct group_message *message) {
    const struct group_window *window = &lane->window;
    size_t groups;
    const size_t awaited = count_awaited(driver, lane, &groups);

    const bool was_full = window->latest.through < lane->head;
    const uint64_t next_ms = group_window_next_ms(window, awaited, groups);

    /* A member confirms nothing before it has the end of the log, so the rest follows at once. */
    if (is_time(driver, was_full && next_ms != UINT64_MAX ? 0 : next_ms)) {
        const bool has_backlog =
            was_full || message->head > message->to->cursor + 4 * GROUP_WINDOW_OVERLAP;
        message->after = group_window_after(window, message->to->cursor, has_backlog);
        /* The names that the last round trip carried are still listed as pending. */
        message->sends_pending = message->sends_pending &&
                                 driver->shared.now_ms - lane->pending_ms > window->round_trip_ms;
        (void)send_message(driver, lane, message, 0);
    }
}

/* Returns true if the member lacks changes that no page in flight has. */
static bool has_unsent(const struct group_lane *lane, const struct group_message *message) {
    return message->head > lane->window.through && message->head > message->to->cursor;
}

/* Returns true if a late response is a reason to repeat the message. */
static bool is_hurried(const struct group_lane *lane, const struct group_message *message) {
    return message->group->config->acks_majority && !lane->is_failing;
}

/* The lane waits for a response, but has something urgent to send. */
static void drive_busy_lane(struct group_driver *driver, struct group_lane *lane,
                            struct group_message *message) {
    if (stance_of(message) != lane->stance) {
        group_window_give_up(&lane->window);
        (void)send_message(driver, lane, message, 0);
    } else if (is_hurried(lane, message) &&
               driver->shared.now_ms >= group_window_overdue_ms(&lane->window)) {
        const unsigned address = group_window_repeat(&lane->window, driver->shared.now_ms);
        (void)send_message(driver, lane, message, address);
    } else if (is_pipelined(message) && has_unsent(lane, message)) {
        extend_chain(driver, lane, message);
    }
}

static void drive_member(struct group_driver *driver, struct group_lane *lane,
                         struct group_message *message) {
    const bool is_urgent = group_is_led_by(message->group, message->region)
                               ? plan_as_primary(lane, message)
                               : plan_as_member(message);
    const uint64_t latest = lane->window.latest.number;

    if (is_pipelined(message) && message->head > message->after &&
        group_is_led_by(message->group, message->region)) {
        message->share = (message->head - message->after) / GROUP_WINDOW_PAGES + 1;
    }
    if (group_lane_is_idle(lane)) {
        drive_idle_lane(driver, lane, message, is_urgent);
    } else if (is_urgent) {
        drive_busy_lane(driver, lane, message);
    }
    if (is_pipelined(message) && !has_unsent(lane, message)) {
        driver->has_waiting_lane = true;
    } else if (is_pipelined(message) && lane->window.latest.number != latest) {
        (void)is_time(driver, driver->shared.now_ms + 1); /* the page was full */
    }
    if (is_urgent && is_hurried(lane, message)) {
        (void)is_time(driver, group_window_overdue_ms(&lane->window));
    }
}

static void drive_steps(struct group_driver *driver, const struct group_message *message) {
    const Redoubt__Group *group = message->group;
    struct group_lane *lane = lane_of(driver, group->id, "");
    Redoubt__GroupStep step = REDOUBT__GROUP_STEP__INIT;

    if (lane != NULL && !lane->is_proposing &&
        group_step_is_due(group, message->log, message->region, message->now_ms) &&
        is_time(driver, lane->ended_ms + lane->backoff_ms)) {
        FIELD_SET(&step, id, group->id);
        FIELD_SET(&step, now_ms, message->now_ms);
        lane->backoff_ms = 0;
        group_lane_propose(lane, COMMAND_GROUP_STEP, &step.base);
    }
    if (group->is_leaving || group->handover != NULL || !group->is_confirmed ||
        group_is_sought_by(group, message->region) || (lane != NULL && lane->backoff_ms > 0)) {
        (void)is_time(driver, driver->shared.now_ms + GROUP_POLL_MS);
    }
}

/* A pause of replication must not delay the withdrawal of a right. */
static bool is_paused(const struct group_driver *driver, const Redoubt__Group *group,
                      const char *region) {
    return !config_is_of_identities(group->config) &&
           peer_client_is_paused(driver->shared.options->client, region);
}

/* A removed witness is no longer in the configuration, but must still get only sealed messages. */
static bool is_witness(const struct group_driver *driver, const Redoubt__Group *group,
                       const char *region) {
    return !config_is_sealed(group->config) &&
           (group_find_witness(group->config, region) != NULL ||
            peer_regions_have_witness(driver->shared.options->regions, region));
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
        struct group_lane *lane = lane_of(driver, base.group->id, log->peers[i]->region);
        struct group_message message = base;
        message.to = log->peers[i];
        message.after = message.to->cursor;
        message.is_to_witness = is_witness(driver, base.group, message.to->region);
        if (lane != NULL && group_window_has_room(&lane->window) &&
            !is_paused(driver, base.group, lane->region)) {
            drive_member(driver, lane, &message);
        }
    }
    (void)is_time(driver, driver->shared.now_ms + LIMIT_GROUP_HEARTBEAT_MS);
    return OK;
}

static void drive_groups(struct group_driver *driver) {
    const struct shipper_options *options = driver->shared.options;
    struct group_message base = {.keyring = options->keyring,
                                 .holds = options->holds,
                                 .region = options->region,
                                 .now_ms = world_wall_ms(options->world)};
    struct view *view = view_new(options->engine);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view != NULL ? view_all_groups(view, &groups) : ERR_NO_MEMORY;

    base.view = view;
    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        base.group = groups->items[i];
        code = drive_group(driver, base);
    }
    view_free(view);
    driver->has_no_groups = code == OK && groups == NULL;
    if (code != OK) {
        LOG_ERROR("group.unreadable", F_STR("error", errc_sentence(code)));
        (void)is_time(driver, driver->shared.now_ms + LIMIT_GROUP_HEARTBEAT_MS);
    }
}

static void drop_unused_lanes(struct group_driver *driver) {
    size_t n = 0;

    for (size_t i = 0; i < driver->n_lanes; i++) {
        struct group_lane *lane = driver->lanes[i];
        if (lane->is_used || lane->is_proposing || lane->calls != NULL) {
            lane->is_used = false;
            driver->lanes[n++] = lane;
        } else {
            group_lane_free(lane);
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
    driver->shared.leader = leader;
    driver->shared.now_ms = world_mono_ms(driver->shared.options->world);
    driver->shift_ms = world_shift_ms(driver->shared.options->world);
    driver->wait_ms = IDLE_MS;
    driver->has_waiting_lane = false;
    group_lanes_take_applied(&driver->shared);
    for (size_t i = 0; i < driver->n_lanes; i++) {
        group_lane_take_answers(driver->lanes[i]);
    }
    if (leader != NULL) {
        drive_groups(driver);
    }
    drop_unused_lanes(driver);
    atomic_store(&driver->ignores_writes, !driver->has_waiting_lane);
    return driver->wait_ms;
}

void group_driver_resume(struct group_driver *driver) {
    for (size_t i = 0; i < driver->n_lanes; i++) {
        driver->lanes[i]->backoff_ms = 0;
    }
}

bool group_driver_awaits_writes(const struct group_driver *driver) {
    return !atomic_load(&driver->ignores_writes);
}

void group_driver_free(struct group_driver *driver) {
    if (driver == NULL) {
        return;
    }
    struct pollfd applied = {.fd = mailbox_fd(driver->shared.applied), .events = POLLIN};

    for (size_t i = 0; i < driver->n_lanes; i++) {
        for (group_lanes_take_applied(&driver->shared); driver->lanes[i]->is_proposing;
             group_lanes_take_applied(&driver->shared)) {
            (void)poll(&applied, 1, PROPOSAL_WAIT_MS);
        }
    }
    for (size_t i = 0; i < driver->n_lanes; i++) {
        group_lane_free(driver->lanes[i]);
    }
    mailbox_free(driver->shared.applied);
    free(driver);
}

#include "group.h"

#include "base/bytes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    SUBMIT_ENTRIES = 3,          /* entries of a submission */
    CRASH_PER_10_MILLION = 1500, /* between two effects */
    CRASH_VOTED_PER_MILLE = 15,  /* when a vote has just been given, and is on its way */
};
static const int64_t wall_start_ms = 1700000000000;

/* ---- clocks ---- */

uint64_t sim_node_mono_ms(const struct sim_group *group, const struct sim_node *node) {
    uint64_t passed_us = group->now_us - node->mono_since_us;
    return node->mono_base_ms + passed_us * node->mono_rate / 1000 / MS;
}

int64_t sim_node_wall_ms(const struct sim_group *group, const struct sim_node *node) {
    return wall_start_ms + (int64_t)(group->now_us / MS) + node->wall_offset_ms;
}

/* The first moment at which the node's clock says so. */
static uint64_t when(const struct sim_group *group, const struct sim_node *node, uint64_t mono_ms) {
    if (mono_ms <= sim_node_mono_ms(group, node)) {
        return group->now_us;
    }
    return node->mono_since_us + (mono_ms - node->mono_base_ms) * 1000 * MS / node->mono_rate +
           MS / 10;
}

static void wake_at(struct sim_group *group, struct sim_node *node, uint64_t mono_ms) {
    node->wake_ms = mono_ms;
    queue_push(&group->queue, (struct event){.time_us = when(group, node, mono_ms),
                                             .kind = EVENT_WAKE,
                                             .node = node->id,
                                             .epoch = node->epoch,
                                             .id = ++node->wake_number});
}

void sim_node_set_clock(struct sim_group *group, struct sim_node *node, uint64_t ahead_ms,
                        unsigned rate) {
    node->mono_base_ms = sim_node_mono_ms(group, node) + ahead_ms;
    node->mono_since_us = group->now_us;
    node->mono_rate = rate;
    if (node->is_up && node->wake_ms != 0) {
        wake_at(group, node, node->wake_ms);
    }
}

/* ---- what waits for answers ---- */

static void *more(void *array, size_t n, size_t *room, size_t size) {
    if (n < *room) {
        return array;
    }
    *room = *room == 0 ? 32 : *room * 2;
    array = reallocarray(array, *room, size);
    CHECK(array != NULL);
    return array;
}

static void forget_pending(struct sim_group *group, struct sim_node *node) {
    for (size_t i = 0; i < node->n_pending; i++) {
        if (node->pending[i].attempt != 0) {
            host_answer(group, node->pending[i].attempt, ERR_OUTCOME_UNKNOWN);
        }
    }
    node->n_pending = 0;
    node->region_is_proposed = false;
}

struct applying {
    struct sim_group *group;
    struct sim_node *node;
};

static void on_result(void *arg, uint64_t index, unsigned place, Redoubt__Result *result) {
    const struct applying *applying = arg;
    struct sim_node *node = applying->node;
    struct pending *first = &node->pending[0];

    host_result(applying->group, node, index, place, result);
    /* Else it is replayed, or another leader's. */
    if (node->n_pending > 0 && first->index == index && first->place == place) {
        host_done(applying->group, node, first, result);
        node->n_pending--;
        memmove(node->pending, node->pending + 1, node->n_pending * sizeof(node->pending[0]));
    }
    command_result_free(result);
}

static void on_dirty(void *arg, const char *region) {
    const struct applying *applying = arg;

    host_dirty(applying->group, applying->node, region);
}

/* ---- effects ---- */

static void effect_role(struct sim_group *group, struct sim_node *node,
                        const struct core_effect *effect) {
    static const char *const words[] = {"follower", "candidate", "LEADER"};

    if (effect->role == CORE_LEADER) {
        host_leads(group, node, effect->term);
        group->counts.elections += node->role != CORE_LEADER;
    } else if (node->role == CORE_LEADER) {
        forget_pending(group, node);
    }
    node->role = effect->role;
    group_note(group, node->id, "%s t%" PRIu64 " of %" PRIu64, words[effect->role], effect->term,
               effect->leader_id);
}

bool sim_node_is_full(const struct sim_group *group, const struct sim_node *node) {
    return group->now_us < node->full_until_us;
}

/* As it is before an event; commands that were taken before stay. */
static void look_at_room(struct sim_group *group, struct sim_node *node) {
    node->room = sim_node_is_full(group, node) ? core_last_index(node->core) : UINT64_MAX;
    core_set_room(node->core, !sim_node_is_full(group, node));
}

static void effect_write(struct sim_group *group, struct sim_node *node,
                         const struct core_effect *effect) {
    struct log_batch *batch = writer_open(node);

    for (size_t i = 0; i < effect->n_entries; i++) {
        const struct core_entry *entry = &effect->entries[i];
        const struct log_entry row = {.term = entry->term,
                                      .type = (uint8_t)entry->type,
                                      .data = entry->data,
                                      .len = entry->len};
        if (effect->first + i > node->room && entry->type == CORE_COMMAND) {
            sim_fail("node %u takes a command at %" PRIu64 ", and has no room", node->id,
                     effect->first + i);
        }
        log_batch_append(batch, effect->first + i, &row, 1);
    }
    group_note(group, node->id, "write %" PRIu64 "+%zu", effect->first, effect->n_entries);
    writer_submit(group, node, effect->write_id, false);
}

/* In stretches, so that states can be compared at the same indexes on all nodes. */
static void effect_apply(struct sim_group *group, struct sim_node *node,
                         const struct core_effect *effect) {
    struct applying applying = {group, node};
    const struct fsm_callbacks callbacks = {
        .result = on_result, .dirty = on_dirty, .arg = &applying};
    size_t begin = 0;

    group_note(group, node->id, "apply %" PRIu64 "+%zu", effect->first, effect->n_entries);
    for (size_t i = 0; i < effect->n_entries; i++) {
        uint64_t index = effect->first + i;
        bool is_mark = index % group->compare_every == 0;
        host_apply(group, node, index, &effect->entries[i]);
        if (is_mark || i + 1 == effect->n_entries) {
            fsm_apply(node->fsm, effect->first + begin, effect->entries + begin, i + 1 - begin,
                      &callbacks);
            begin = i + 1;
        }
        if (is_mark) {
            host_applied(group, node, index);
        }
    }
}

/* libraft's layout of a configuration; see cluster/raft/core/core_configuration.c. */
static void effect_configuration(struct sim_group *group, struct sim_node *node,
                                 const struct core_effect *effect) {
    static const enum member_role roles[] = {MEMBER_STANDBY, MEMBER_VOTER, MEMBER_LEARNER};
    const uint8_t *at = effect->configuration.data;
    uint64_t n = get_le64(at + 1);
    char text[GROUP_NODES + 1] = ".....";

    at += 9;
    memset(node->members, 0, sizeof(node->members));
    for (uint64_t i = 0; i < n; i++) {
        uint64_t id = get_le64(at);
        at += 8 + strlen((const char *)at + 8) + 1;
        node->members[id] = roles[*at++];
        text[id - 1] = node->members[id] == MEMBER_VOTER ? 'V' : 's';
    }
    node->members_index = effect->first;
    group_note(group, node->id, "members %s at %" PRIu64, text, effect->first);
}

/* Everything that was acknowledged to anybody before the read was asked for must be in it. */
static void effect_read(struct sim_group *group, struct sim_node *node,
                        const struct core_effect *effect) {
    size_t n = 0;

    while (n < node->n_readings && node->readings[n].id <= effect->read_id) {
        host_readable(group, node, node->readings[n].attempt);
        n++;
    }
    node->n_readings -= n;
    memmove(node->readings, node->readings + n, node->n_readings * sizeof(node->readings[0]));
}

static void execute(struct sim_group *group, struct sim_node *node,
                    const struct core_effect *effect) {
    switch (effect->kind) {
    case CORE_EFFECT_VOTE:
        writer_vote(node, effect->term, effect->voted_for);
        node->has_voted = effect->voted_for != 0;
        break;
    case CORE_EFFECT_ROLE:
        effect_role(group, node, effect);
        break;
    case CORE_EFFECT_WRITE:
        effect_write(group, node, effect);
        break;
    case CORE_EFFECT_INSTALL:
        if (node->room != UINT64_MAX) {
            sim_fail("node %u installs a snapshot, and has no room", node->id);
        }
        snapshot_install(group, node, &effect->snapshot);
        break;
    case CORE_EFFECT_SEND:
        if (core_term(node->core) > node->term) {
            sim_fail("node %u speaks in term %" PRIu64 ", which is not on its disk", node->id,
                     core_term(node->core));
        }
        sim_stream_send(group, node->id, (unsigned)effect->peer, effect->message);
        break;
    case CORE_EFFECT_APPLY:
        effect_apply(group, node, effect);
        break;
    case CORE_EFFECT_CONFIGURATION:
        effect_configuration(group, node, effect);
        break;
    case CORE_EFFECT_WAKE:
        wake_at(group, node, effect->wake_ms);
        break;
    case CORE_EFFECT_READ:
        effect_read(group, node, effect);
        break;
    case CORE_EFFECT_SNAPSHOT:
        snapshot_wanted(group, node);
        break;
    }
}

static void propose_region(struct sim_group *group, struct sim_node *node) {
    if (node->region_is_proposed || !core_is_current_leader(node->core) ||
        fsm_has_region(node->fsm)) {
        return;
    }
    node->region_is_proposed = true;
    sim_node_propose(group, node, 0);
}

void sim_node_settle(struct sim_group *group, struct sim_node *node) {
    const struct core_effect *effect;
    uint64_t commit = core_commit_index(node->core);

    if (commit < node->commit) {
        sim_fail("the commit index of node %u steps back to %" PRIu64, node->id, commit);
    }
    node->commit = commit;
    while (!node->is_dying && (effect = core_next_effect(node->core)) != NULL) {
        if (!group->is_calm && dice_roll(&group->dice, 1, 10000000) <= CRASH_PER_10_MILLION) {
            node->is_dying = true;
            group->counts.torn++;
            return;
        }
        execute(group, node, effect);
    }
    if (node->has_voted && !group->is_calm) {
        node->is_dying = node->is_dying || dice_chance(&group->dice, CRASH_VOTED_PER_MILLE);
    }
    node->has_voted = false;
    if (!node->is_dying) {
        snapshot_shorten(group, node);
        propose_region(group, node);
    }
}

/* ---- requests ---- */

void sim_node_propose(struct sim_group *group, struct sim_node *node, uint64_t attempt) {
    node->proposals =
        more(node->proposals, node->n_proposals, &node->proposals_room, sizeof(node->proposals[0]));
    node->proposals[node->n_proposals++] = attempt;
    if (!node->gather_is_due) {
        node->gather_is_due = true;
        queue_push(&group->queue,
                   (struct event){.time_us = group->now_us + dice_roll(&group->dice, 0, 2 * MS),
                                  .kind = EVENT_GATHER,
                                  .node = node->id,
                                  .epoch = node->epoch});
    }
}

/* Some of what waits becomes one entry: its bytes at `out`, what will answer at `pending`. */
static size_t gather(struct sim_group *group, struct sim_node *node, size_t at, struct buf *out,
                     struct pending *pending) {
    size_t n = dice_roll(&group->dice, 1, group->entry_commands);
    unsigned place = 0;

    for (; place < n && at + place < node->n_proposals; place++) {
        uint64_t attempt = node->proposals[at + place];
        size_t begin = out->len;
        host_encode(group, node, attempt, out);
        pending[place] =
            (struct pending){.place = place,
                             .attempt = attempt,
                             .hash = hash_bytes(HASH_START, out->data + begin, out->len - begin)};
    }
    return place;
}

/* False when the core takes no more now. */
static bool submit(struct sim_group *group, struct sim_node *node, size_t *at) {
    enum { MOST = SUBMIT_ENTRIES * GROUP_ENTRY_COMMANDS };
    struct buf bytes[SUBMIT_ENTRIES];
    struct core_bytes commands[SUBMIT_ENTRIES];
    struct pending pending[MOST];
    size_t n_pending = 0;
    size_t n = 0;
    uint64_t first = 0;
    size_t begin = *at;

    while (n < SUBMIT_ENTRIES && *at < node->n_proposals) {
        buf_init(&bytes[n], LIMIT_COMMAND);
        size_t count = gather(group, node, *at, &bytes[n], pending + n_pending);
        for (size_t i = 0; i < count; i++) {
            pending[n_pending + i].index = n; /* which entry, for now */
        }
        commands[n] = (struct core_bytes){bytes[n].data, bytes[n].len};
        n_pending += count;
        *at += count;
        n++;
    }
    enum errc rc = core_submit(node->core, sim_node_mono_ms(group, node), commands, n, &first);
    for (size_t i = 0; i < n; i++) {
        buf_fini(&bytes[i]);
    }
    if (rc == ERR_NOT_LEADER || rc == ERR_BUSY) {
        *at = begin;
        return false;
    }
    must(rc, "submit");
    for (size_t i = 0; i < n_pending; i++) {
        node->pending =
            more(node->pending, node->n_pending, &node->pending_room, sizeof(node->pending[0]));
        pending[i].index += first;
        node->pending[node->n_pending++] = pending[i];
    }
    sim_node_settle(group, node);
    return true;
}

static void gather_all(struct sim_group *group, struct sim_node *node) {
    size_t at = 0;

    node->gather_is_due = false;
    while (at < node->n_proposals && !node->is_dying && !sim_node_is_full(group, node) &&
           submit(group, node, &at)) {
    }
    /* Refused: nothing happened with these. */
    for (; at < node->n_proposals && !node->is_dying; at++) {
        if (node->proposals[at] != 0) {
            host_answer(group, node->proposals[at], ERR_NOT_LEADER);
        } else {
            node->region_is_proposed = false;
        }
    }
    node->n_proposals = 0;
}

void sim_node_read(struct sim_group *group, struct sim_node *node, uint64_t attempt) {
    uint64_t id = 0;

    must(core_read(node->core, sim_node_mono_ms(group, node), &id), "read");
    node->readings =
        more(node->readings, node->n_readings, &node->readings_room, sizeof(node->readings[0]));
    node->readings[node->n_readings++] = (struct reading){.id = id, .attempt = attempt};
    sim_node_settle(group, node);
}

void sim_node_change(struct sim_group *group, struct sim_node *node, enum core_change change,
                     unsigned id) {
    static const char *const words[] = {"add", "promote", "demote", "remove", "readdress"};
    char address[32];

    (void)snprintf(address, sizeof(address), "n%u.%" PRIu64, id, ++group->next_name);
    enum errc rc = core_change(node->core, sim_node_mono_ms(group, node), change, id, address);
    group_note(group, node->id, "%s %u: %d", words[change], id, (int)rc);
    if (rc != OK && rc != ERR_BUSY && rc != ERR_NOT_LEADER && rc != ERR_NO_QUORUM) {
        sim_fail("a change of the membership: %d", (int)rc);
    }
    group->counts.changes += rc == OK;
    group->counts.promotions += rc == OK && change == CORE_PROMOTE;
    if (rc == OK) {
        sim_node_settle(group, node);
    }
}

void sim_node_transfer(struct sim_group *group, struct sim_node *node, unsigned target) {
    enum errc rc = core_transfer(node->core, sim_node_mono_ms(group, node), target);

    group_note(group, node->id, "transfer %u: %d", target, (int)rc);
    if (rc != OK && rc != ERR_BUSY && rc != ERR_NOT_LEADER && rc != ERR_UNAVAILABLE) {
        sim_fail("a transfer of leadership: %d", (int)rc);
    }
    group->counts.transfers += rc == OK;
    if (rc == OK) {
        sim_node_settle(group, node);
    }
}

/* ---- lives ---- */

void sim_node_init(struct sim_group *group, unsigned id) {
    struct sim_node *node = &group->nodes[id];

    node->id = id;
    node->disk = disk_new();
    node->mono_base_ms = dice_roll(&group->dice, 1, 1000000);
    node->mono_rate = (unsigned)dice_roll(&group->dice, 970, 1030);
    int64_t ahead_ms = (int64_t)dice_roll(&group->dice, 0, 4000) - 2000;
    node->wall_offset_ms = group->keeps_time ? 0 : ahead_ms;
    (void)snprintf(node->address, sizeof(node->address), "n%u", id);
}

void sim_node_fini(struct sim_group *group, struct sim_node *node) {
    if (node->is_up) {
        sim_node_close(group, node);
    }
    disk_free(node->disk);
    for (unsigned i = 0; i < NODE_CHECKPOINTS; i++) {
        disk_image_fini(&node->checkpoints[i].image);
    }
    free(node->proposals);
    free(node->pending);
    free(node->readings);
}

void sim_node_bootstrap(struct sim_node *node, const uint8_t *configuration, size_t len) {
    const struct log_entry entry = {
        .term = 1, .type = CORE_CHANGE, .data = configuration, .len = len};
    struct log_batch *batch = log_batch_new(disk_start(node->disk));
    struct err err;

    CHECK(batch != NULL);
    log_batch_vote(batch, 1, 0);
    log_batch_append(batch, 1, &entry, 1);
    if (log_batch_commit(batch, &err) != OK) {
        sim_fail("a first log: %s", err.message);
    }
    log_batch_free(batch);
    disk_crash(node->disk, disk_written(node->disk));
}

void sim_node_open(struct sim_group *group, struct sim_node *node) {
    struct err err;

    node->engine = disk_start(node->disk);
    if (fsm_open(node->engine, group->name, &node->fsm, &err) != OK) {
        sim_fail("the state machine of node %u: %s", node->id, err.message);
    }
    host_opened(group, node);
}

void sim_node_close_state(struct sim_group *group, struct sim_node *node) {
    if (node->fsm != NULL) {
        host_closing(group, node);
        fsm_close(node->fsm);
        node->fsm = NULL;
    }
}

void sim_node_close(struct sim_group *group, struct sim_node *node) {
    writer_reset(&node->writer);
    sim_node_close_state(group, node);
    core_free(node->core);
    node->core = NULL;
    node->engine = NULL;
    node->is_up = false;
    node->is_dying = false;
    node->n_readings = 0;
    node->n_pending = 0;
    node->n_proposals = 0;
    snapshot_forget(node);
}

static void begin_life(struct sim_node *node) {
    node->epoch++;
    node->is_up = true;
    node->is_dying = false;
    node->role = CORE_FOLLOWER;
    node->commit = 0;
    node->wake_ms = 0;
    node->region_is_proposed = false;
    node->gather_is_due = false;
    node->snapshot_runs = false;
    node->checkpoint_is_due = false;
    node->paused_until_us = 0;
    node->room = UINT64_MAX; /* there was, for what it begins with */
}

static void start_core(struct sim_group *group, struct sim_node *node,
                       const struct log_image *image) {
    struct core_entry *entries = calloc(image->n_entries + 1, sizeof(*entries));

    CHECK(entries != NULL);
    for (size_t i = 0; i < image->n_entries; i++) {
        const struct log_entry *row = &image->entries[i];
        entries[i] = (struct core_entry){.term = row->term,
                                         .type = (enum core_entry_type)row->type,
                                         .data = row->data,
                                         .len = row->len};
    }
    const struct core_persisted persisted = {
        .term = image->term,
        .voted_for = image->voted_for,
        .snapshot = {.index = image->snapshot.index,
                     .term = image->snapshot.term,
                     .configuration_index = image->snapshot.configuration_index,
                     .configuration = {image->snapshot.configuration,
                                       image->snapshot.configuration_len},
                     .manifest = {image->snapshot.manifest, image->snapshot.manifest_len}},
        .first_index = image->first_index,
        .entries = entries,
        .n_entries = image->n_entries,
        .applied = fsm_applied(node->fsm),
    };
    node->term = image->term;
    node->voted_for = image->voted_for;
    node->snapshot_index = image->snapshot.index;
    node->next_shorten = persisted.applied + dice_roll(&group->dice, 20, 120);
    group_note(group, node->id, "start t%" PRIu64 " %" PRIu64 "+%zu a%" PRIu64, image->term,
               image->first_index, image->n_entries, persisted.applied);
    must(core_start(node->core, sim_node_mono_ms(group, node), &persisted), "start");
    free(entries);
}

void sim_node_start(struct sim_group *group, struct sim_node *node) {
    struct log_image *image = NULL;
    struct err err;

    begin_life(node);
    sim_node_open(group, node);
    if (log_store_load(node->engine, &image, &err) != OK) {
        sim_fail("the log of node %u: %s", node->id, err.message);
    }
    node->core = core_new(&(struct core_options){
        .id = node->id,
        .address = node->address,
        .election_timeout_ms = ELECTION_MS,
        .heartbeat_ms = HEARTBEAT_MS,
        .max_inflight_entries = group->max_inflight,
        .seed = (uint32_t)dice_next(&group->dice),
        .wall_ms = sim_node_wall_ms(group, node),
    });
    CHECK(node->core != NULL);
    start_core(group, node, image);
    log_image_free(image);
    sim_node_settle(group, node);
}

void sim_node_crash(struct sim_group *group, struct sim_node *node, bool power) {
    uint64_t durable = disk_durable(node->disk);
    uint64_t written = disk_written(node->disk);
    uint64_t survives = power ? dice_roll(&group->dice, durable, written) : written;

    group_note(group, node->id, "CRASH keeps %" PRIu64 "/%" PRIu64, survives - durable,
               written - durable);
    group->counts.crashes++;
    sim_node_close(group, node);
    disk_crash(node->disk, survives);
    for (unsigned other = 1; other <= group->size; other++) {
        sim_stream_break(group, node->id, other);
        sim_stream_break(group, other, node->id);
    }
}

/* ---- events ---- */

/* As a node whose disk is full does. */
static void lead_elsewhere(struct sim_group *group, struct sim_node *node) {
    if (node->is_dying || !sim_node_is_full(group, node) || core_role(node->core) != CORE_LEADER ||
        group->now_us < node->led_elsewhere_us + (uint64_t)(2 * ELECTION_MS * MS) ||
        core_majority_lacks_room(node->core)) {
        return;
    }
    node->led_elsewhere_us = group->now_us;
    sim_node_transfer(group, node, 0);
}

static void wake(struct sim_group *group, struct sim_node *node, const struct event *event) {
    if (event->id != node->wake_number) {
        return; /* another wake has taken its place */
    }
    if (sim_node_mono_ms(group, node) < node->wake_ms) {
        wake_at(group, node, node->wake_ms);
        return;
    }
    node->wake_ms = 0;
    must(core_wake(node->core, sim_node_mono_ms(group, node)), "wake");
    sim_node_settle(group, node);
    lead_elsewhere(group, node);
}

static void receive(struct sim_group *group, struct sim_node *node, const struct event *event) {
    enum errc rc = core_receive(node->core, sim_node_mono_ms(group, node), event->from,
                                (struct core_bytes){event->bytes, event->len});

    must(rc, "receive");
    sim_node_settle(group, node);
}

static void happen(struct sim_group *group, struct sim_node *node, const struct event *event) {
    look_at_room(group, node);
    switch (event->kind) {
    case EVENT_MESSAGE:
        receive(group, node, event);
        break;
    case EVENT_WAKE:
        wake(group, node, event);
        break;
    case EVENT_LOG_WRITE:
        if (event->id == node->writer.resets) {
            writer_write(group, node);
        }
        break;
    case EVENT_LOG_SYNCED:
        if (event->id == node->writer.resets) {
            writer_synced(group, node);
        }
        break;
    case EVENT_GATHER:
        gather_all(group, node);
        break;
    case EVENT_CHECKPOINT:
        snapshot_checkpoint(group, node, event->id);
        break;
    case EVENT_FETCH:
        snapshot_fetch(group, node);
        break;
    case EVENT_REQUEST:
        host_request(group, node, event);
        break;
    case EVENT_TICK:
        host_tick(group, node, event);
        break;
    case EVENT_RESTART:
    case EVENT_REPLY:
    case EVENT_CLIENT:
    case EVENT_FAULT:
        break;
    }
}

/* What was to kill it may have come outside of an event of its own, at its start. */
static void die_when_due(struct sim_group *group, struct sim_node *node) {
    if (node->is_up && node->is_dying) {
        /* Often it is back at once, in the midst of what it was about. */
        uint64_t most_ms = dice_chance(&group->dice, 500) ? 30 : 900;
        sim_node_crash(group, node, true);
        queue_push(
            &group->queue,
            (struct event){.time_us = group->now_us + dice_roll(&group->dice, MS, most_ms * MS),
                           .kind = EVENT_RESTART,
                           .node = node->id,
                           .epoch = node->epoch});
    }
}

void sim_node_deliver(struct sim_group *group, struct sim_node *node, struct event *event) {
    bool is_of_life = event->kind != EVENT_MESSAGE && event->kind != EVENT_REQUEST;

    die_when_due(group, node);
    if (event->kind == EVENT_RESTART) {
        if (!node->is_up && event->epoch == node->epoch) {
            sim_node_start(group, node);
        }
    } else if (!node->is_up) {
        if (event->kind == EVENT_REQUEST) {
            host_request(group, node, event);
        }
    } else if (group->now_us < node->paused_until_us) {
        struct event later = *event;
        later.time_us = node->paused_until_us;
        queue_push(&group->queue, later);
        event->bytes = NULL;
        return;
    } else if (!is_of_life || event->epoch == node->epoch) {
        happen(group, node, event);
    }
    die_when_due(group, node);
}

/* From proposals to log entries and back: group commit, results, and what a lost leadership leaves.
 */
#include "cluster/raft/node_internal.h"

#include "base/metrics.h"
#include "state/commands/deletion.h"
#include "state/commands/envelope.h"

#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { CLIENTS_GONE_US = 1000 * 1000 }; /* without a write: nobody has to be let pass */

struct proposal *proposal_new(enum command_type type, const ProtobufCMessage *command) {
    struct proposal *proposal = calloc(1, sizeof(*proposal));

    if (proposal == NULL) {
        return NULL;
    }
    proposal->type = type;
    buf_init(&proposal->command, LIMIT_COMMAND);
    command_encode(&proposal->command, type, command);
    if (proposal->command.failed) {
        proposal_free(proposal);
        return NULL;
    }
    return proposal;
}

void proposal_free(struct proposal *proposal) {
    if (proposal == NULL) {
        return;
    }
    buf_fini(&proposal->command);
    command_result_free(proposal->result);
    free(proposal);
}

static void count_proposals(struct node *node, int change) {
    atomic_fetch_add_explicit(&node->n_proposals, change, memory_order_relaxed);
    metric_add(METRIC_PROPOSALS, change);
}

bool node_is_overloaded(const struct node *node) {
    return atomic_load_explicit(&node->n_proposals, memory_order_relaxed) >= LIMIT_PROPOSALS;
}

enum errc node_propose(struct node *node, struct proposal *proposal) {
    size_t len = proposal->command.len;
    enum errc code;

    if (node_is_outdated(node)) {
        return ERR_UNAVAILABLE;
    }
    if (atomic_fetch_add(&node->queued_bytes, len) + len > LIMIT_PROPOSAL_BYTES) {
        atomic_fetch_sub(&node->queued_bytes, len);
        metric_add(METRIC_PROPOSALS_REFUSED, 1);
        return ERR_BUSY;
    }
    count_proposals(node, 1);
    code = mailbox_push(node->proposals, &proposal->message);
    if (code != OK) {
        count_proposals(node, -1);
        metric_add(METRIC_PROPOSALS_REFUSED, code == ERR_BUSY ? 1 : 0);
        atomic_fetch_sub(&node->queued_bytes, len);
    }
    return code;
}

static void finish(struct node *node, struct proposal *proposal, enum errc code) {
    atomic_fetch_sub(&node->queued_bytes, proposal->command.len);
    count_proposals(node, -1);
    proposal->code = code;
    proposal->done_cb(proposal);
}

static void pending_free(struct pending *pending) {
    free(pending->proposals);
    free(pending);
}

static struct pending *pending_take_first(struct node *node) {
    struct pending *first = node->pending;

    node->pending = first->next;
    if (node->pending == NULL) {
        node->pending_last = &node->pending;
    }
    return first;
}

void node_proposals_lost(struct node *node) {
    node_heartbeats_drop(node);
    while (node->pending != NULL) {
        struct pending *pending = pending_take_first(node);
        for (unsigned i = 0; i < pending->count; i++) {
            if (pending->proposals[i] != NULL) {
                finish(node, pending->proposals[i], ERR_OUTCOME_UNKNOWN);
            }
        }
        pending_free(pending);
    }
}

static void refuse_list(struct node *node, struct message_list *list, enum errc code) {
    struct message *message;

    while ((message = message_list_pop(list)) != NULL) {
        finish(node, CONTAINER_OF(message, struct proposal, message), code);
    }
}

static void refuse_waiting(struct node *node, enum errc code) {
    node->n_waiting = 0;
    node->waiting_bytes = 0;
    refuse_list(node, &node->waiting, code);
    refuse_list(node, &node->backlog, code);
}

/* Commands that make room may use the free space down to the floor. Members of a former release
 * would not take them. */
static void look_at_reserve(struct node *node) {
    const struct node_options *options = &node->options;
    bool has_space = node->disk_free >= node_deletion_floor(options->disk_reserve) ||
                     (options->has_spare_cb != NULL && options->has_spare_cb(options->spare_arg));
    bool is_let_in =
        has_space && (fsm_level(node->fsm) >= LEVEL_OF_DELETIONS || core_is_only_voter(node->core));

    core_set_let_in(node->core, is_let_in ? entry_makes_room : NULL);
}

/* A full disk: what makes room stays, where that is let in. */
static void refuse_for_room(struct node *node, enum errc code) {
    unsigned n = node->n_waiting;

    node_heartbeats_drop(node);
    if (!core_takes_deletions(node->core)) {
        refuse_waiting(node, code);
        return;
    }
    while (n-- > 0) {
        struct proposal *proposal =
            CONTAINER_OF(message_list_pop(&node->waiting), struct proposal, message);
        if (command_makes_room((uint16_t)proposal->type)) {
            message_list_push(&node->waiting, &proposal->message);
        } else {
            node->n_waiting--;
            node->waiting_bytes -= proposal->command.len;
            finish(node, proposal, code);
        }
    }
    refuse_list(node, &node->backlog, code);
}

/* ---- group commit ---- */

static void on_linger(uv_poll_t *poll, int status, int events) {
    struct node *node = poll->data;
    uint64_t count;

    if (read(node->linger.fd, &count, sizeof(count)) == (ssize_t)sizeof(count)) {
        node->linger.is_on = false;
        node_turn(node, "linger", OK);
    }
}

void node_proposals_open(struct node *node) {
    node->linger.fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(node->linger.fd >= 0);
    CHECK(uv_poll_init(&node->loop, &node->linger.poll, node->linger.fd) == 0);
    node->linger.poll.data = node;
    CHECK(uv_poll_start(&node->linger.poll, UV_READABLE, on_linger) == 0);
}

/* An entry with commands of `count` clients is done. To wait for half the time that it took, at
 * most, makes nobody's write much slower, even where nobody comes. */
static void linger(struct node *node, unsigned count) {
    uint64_t us = (metric_clock_us() - node->linger.submitted_us) / 2;
    struct itimerspec when = {.it_value = {0}};

    node->linger.awaited = count + node->n_waiting;
    node->linger.is_on = node->linger.awaited > 1 && us > 0;
    if (node->linger.is_on) {
        us = us < LIMIT_LINGER_US ? us : LIMIT_LINGER_US;
        when.it_value.tv_nsec = (long)us * 1000;
        CHECK(timerfd_settime(node->linger.fd, 0, &when, NULL) == 0);
    }
}

/* ---- large commands that no client waits for ---- */

static bool is_backlog_large(const struct node *node) {
    return node->backlog.first != NULL &&
           CONTAINER_OF(node->backlog.first, struct proposal, message)->command.len >
               LIMIT_ENTRY_BACKLOG;
}

static bool backlog_rests(const struct node *node) {
    return metric_clock_us() < node->backlog_due_us;
}

/* After such a command the next one waits as long as this one took, where clients write: so they
 * have half of the disk's time, however slow it is. */
static void backlog_done(struct node *node) {
    const uint64_t now_us = metric_clock_us();
    const uint64_t took_us = now_us - node->linger.submitted_us;

    if (now_us - node->clients_us <= CLIENTS_GONE_US) {
        node->backlog_due_us =
            now_us + (took_us < LIMIT_BACKLOG_REST_US ? took_us : LIMIT_BACKLOG_REST_US);
    }
}

/* Nothing else waits: whatever comes meanwhile goes first. */
static bool waits_for_backlog(const struct node *node) {
    return node->waiting.first == NULL && is_backlog_large(node) && backlog_rests(node);
}

static void wake_for_backlog(const struct node *node) {
    const uint64_t now_us = metric_clock_us();
    const struct itimerspec when = {
        .it_value.tv_nsec =
            now_us < node->backlog_due_us ? (long)(node->backlog_due_us - now_us) * 1000 : 1};

    CHECK(timerfd_settime(node->linger.fd, 0, &when, NULL) == 0);
}

static bool waiting_fill_an_entry(const struct node *node) {
    return node->n_waiting >= LIMIT_ENTRY_COMMANDS || node->waiting_bytes >= LIMIT_ENTRY_BYTES;
}

static bool lingers(const struct node *node) {
    return node->linger.is_on && node->n_waiting < node->linger.awaited &&
           !waiting_fill_an_entry(node);
}

void node_proposals_close(struct node *node) {
    node_proposals_take(node);
    refuse_waiting(node, ERR_UNAVAILABLE);
    node_proposals_lost(node);
}

void node_proposals_result(struct node *node, uint64_t index, unsigned place,
                           Redoubt__Result *result) {
    struct pending *pending = node->pending;
    struct proposal *proposal;

    if (pending == NULL || pending->index != index) {
        command_result_free(result); /* replayed, or another leader's */
        return;
    }
    CHECK(place < pending->count);
    proposal = pending->proposals[place];
    proposal->result = result;
    proposal->index = index;
    finish(node, proposal, OK);
    if (place + 1 == pending->count) {
        unsigned n_clients = pending->n_clients;
        bool is_large = pending->is_large;
        pending_free(pending_take_first(node));
        if (node->pending == NULL && is_large) {
            backlog_done(node);
        } else if (node->pending == NULL) {
            linger(node, n_clients);
        }
    }
}

/* A member may run a release that does not know it yet: it would have to stop. What raises the
 * level requires the new one. */
static bool is_above_level(const struct node *node, const struct proposal *proposal) {
    return fsm_has_region(node->fsm) && proposal->type != COMMAND_SET_LEVEL &&
           envelope_level(proposal->command.data) > fsm_level(node->fsm);
}

void node_proposals_take(struct node *node) {
    struct message *chain = mailbox_drain(node->proposals);

    while (chain != NULL) {
        struct proposal *proposal = CONTAINER_OF(chain, struct proposal, message);
        chain = chain->next;
        if (is_above_level(node, proposal)) {
            finish(node, proposal, ERR_UNAVAILABLE);
        } else if (proposal->is_backlog) {
            message_list_push(&node->backlog, &proposal->message);
        } else {
            message_list_push(&node->waiting, &proposal->message);
            node->n_waiting++;
            node->waiting_bytes += proposal->command.len;
            node->clients_us =
                proposal->heartbeat_stream != 0 ? node->clients_us : metric_clock_us();
        }
    }
}

/* How many from the front of a list go together: one always. */
static unsigned count_front(const struct message_list *list, size_t bytes_max) {
    unsigned count = 0;
    size_t len = 0;

    for (struct message *at = list->first; at != NULL && count < LIMIT_ENTRY_COMMANDS;
         at = at->next) {
        len += CONTAINER_OF(at, struct proposal, message)->command.len;
        if (count > 0 && len > bytes_max) {
            break;
        }
        count++;
    }
    return count;
}

static void take(struct message_list *list, unsigned count, struct pending *pending,
                 struct buf *bytes) {
    while (count-- > 0) {
        struct proposal *proposal = CONTAINER_OF(message_list_pop(list), struct proposal, message);
        pending->proposals[pending->count++] = proposal;
        buf_append(bytes, proposal->command.data, proposal->command.len);
    }
}

/* The deferred heartbeats count as proposals again, until their entry is done. */
static void take_heartbeats(struct node *node, struct pending *pending, struct buf *bytes) {
    struct node_heartbeats *heartbeats = &node->heartbeats;

    take(&heartbeats->deferred, heartbeats->n, pending, bytes);
    atomic_fetch_add(&node->queued_bytes, heartbeats->bytes);
    count_proposals(node, (int)heartbeats->n);
    heartbeats->n = 0;
    heartbeats->bytes = 0;
    heartbeats->is_due = false;
}

/* What no client waits for shares entries with clients when it is small. A large command has an
 * entry of its own, so that a write waits for one at most. */
static void take_turns(const struct node *node, unsigned *n_clients, unsigned *n_backlog) {
    if (is_backlog_large(node) && backlog_rests(node)) {
        *n_backlog = 0;
    } else if (is_backlog_large(node)) {
        *n_clients = 0;
    }
}

/* One entry's worth of those that wait, their commands end to end in `bytes`. */
static struct pending *gather(struct node *node, struct buf *bytes) {
    struct pending *pending = calloc(1, sizeof(*pending));
    unsigned n_clients = count_front(&node->waiting, LIMIT_ENTRY_BYTES);
    unsigned n_backlog = count_front(&node->backlog, LIMIT_ENTRY_BACKLOG);

    CHECK(pending != NULL);
    take_turns(node, &n_clients, &n_backlog);
    pending->is_large = n_backlog > 0 && is_backlog_large(node);
    pending->proposals =
        calloc(node->heartbeats.n + n_clients + n_backlog, sizeof(struct proposal *));
    CHECK(pending->proposals != NULL);
    pending->n_clients = n_clients;
    if (node->heartbeats.n > 0) {
        take_heartbeats(node, pending, bytes);
    }
    const size_t before = bytes->len;

    take(&node->waiting, n_clients, pending, bytes);
    node->n_waiting -= n_clients;
    node->waiting_bytes -= bytes->len - before;
    take(&node->backlog, n_backlog, pending, bytes);
    CHECK(!bytes->failed);
    return pending;
}

static void refuse(struct node *node, struct pending *pending, enum errc code) {
    for (unsigned i = 0; i < pending->count; i++) {
        finish(node, pending->proposals[i], code);
    }
    pending_free(pending);
}

/* The core's refusals mean that nothing happened. */
static enum errc submit(struct node *node, struct pending *pending, const struct buf *bytes) {
    struct core_bytes command = {bytes->data, bytes->len};
    enum errc code = core_submit(node->core, node_now(node), &command, 1, &pending->index);

    if (code == ERR_NOT_LEADER || code == ERR_BUSY) {
        refuse(node, pending, code);
        return OK;
    }
    if (code == OK) {
        node->linger.is_on = false;
        node->linger.submitted_us = metric_clock_us();
        pending->next = NULL;
        *node->pending_last = pending;
        node->pending_last = &pending->next;
    }
    return code;
}

static unsigned pending_count(const struct node *node) {
    unsigned count = 0;

    for (const struct pending *at = node->pending; at != NULL && count <= LIMIT_ENTRIES_AHEAD;
         at = at->next) {
        count++;
    }
    return count;
}

/* A second entry beside one that is on its way, as large as that: two halves of many clients take
 * turns, and neither the disk nor the processors wait for the other. */
static bool is_worth_a_second(const struct node *node) {
    return node->pending->next == NULL && node->n_waiting >= LIMIT_SECOND_ENTRY &&
           node->n_waiting >= node->pending->n_clients;
}

/* Held, not refused: while leadership is handed over (the client waits some milliseconds and is
 * then sent to the next leader), and while an entry is on its way, so that what comes meanwhile
 * shares the next one, unless it fills one already. */
static bool must_wait(const struct node *node) {
    if (core_is_transferring(node->core) ||
        core_uncommitted_bytes(node->core) >= LIMIT_UNCOMMITTED || lingers(node) ||
        waits_for_backlog(node)) {
        return true;
    }
    if (node->pending == NULL || is_worth_a_second(node)) {
        return false;
    }
    return !waiting_fill_an_entry(node) || pending_count(node) >= LIMIT_ENTRIES_AHEAD;
}

static bool has_waiting(const struct node *node) {
    return node->waiting.first != NULL || node->backlog.first != NULL ||
           (node->heartbeats.is_due && node->heartbeats.n > 0);
}

/* Answers the heartbeats that need no entry, as long as nothing else waits. */
static void defer_heartbeats(struct node *node) {
    while ((node->waiting.first == NULL) != (node->backlog.first == NULL)) {
        const bool is_backlog = node->backlog.first != NULL;
        struct message_list *list = is_backlog ? &node->backlog : &node->waiting;
        struct proposal *proposal = CONTAINER_OF(list->first, struct proposal, message);

        if (!node_heartbeats_defer(node, proposal)) {
            return;
        }
        (void)message_list_pop(list);
        node->n_waiting -= is_backlog ? 0 : 1;
        node->waiting_bytes -= is_backlog ? 0 : proposal->command.len;
        finish(node, proposal, OK);
    }
}

bool node_serves_one(const struct node *node) {
    const struct pending *first = node->pending;

    return first != NULL && first->next == NULL && first->count == 1 && first->n_clients == 1 &&
           !has_waiting(node);
}

void node_proposals_pump(struct node *node) {
    look_at_reserve(node);
    if (!has_waiting(node)) {
        return;
    }
    if (core_role(node->core) != CORE_LEADER) {
        node_heartbeats_drop(node);
        refuse_waiting(node, ERR_NOT_LEADER);
        return;
    }
    if (core_majority_lacks_room(node->core)) {
        refuse_for_room(node, ERR_DISK_FULL);
    } else if (atomic_load(&node->disk_full) && !core_is_transferring(node->core)) {
        refuse_for_room(node, ERR_NOT_LEADER); /* soon: see lead_elsewhere */
    }
    defer_heartbeats(node);
    while (has_waiting(node) && !must_wait(node)) {
        struct buf bytes;
        struct pending *pending;
        enum errc code;

        buf_init(&bytes, 2 * (size_t)LIMIT_COMMAND + 2 * (size_t)LIMIT_ENTRY_BYTES);
        pending = gather(node, &bytes);
        code = submit(node, pending, &bytes);
        buf_fini(&bytes);
        node_turn(node, "submit", code);
    }
    if (waits_for_backlog(node) && !node->linger.is_on) {
        wake_for_backlog(node);
    }
}

/* ---- the region's first command ---- */

static void region_done(struct proposal *proposal) {
    struct node *node = proposal->arg;

    node->region_proposed = proposal->code == OK;
    proposal_free(proposal);
}

void node_propose_region(struct node *node) {
    Redoubt__RegionInit command = REDOUBT__REGION_INIT__INIT;
    struct proposal *proposal;

    if (node->region_proposed || !core_is_current_leader(node->core) || fsm_has_region(node->fsm)) {
        return;
    }
    command.name = node->region;
    command.has_level = 1;
    command.level = node_levels(node).lowest; /* nobody may have to stop at the first command */
    command.has_now_ms = command.level > command_levels.oldest; /* which has no such member */
    command.now_ms = world_wall_ms(node->options.world);
    proposal = proposal_new(COMMAND_REGION_INIT, &command.base);
    CHECK(proposal != NULL);
    proposal->done_cb = region_done;
    proposal->arg = node;
    node->region_proposed = true;
    if (node_propose(node, proposal) != OK) {
        node->region_proposed = false;
        proposal_free(proposal);
    }
}

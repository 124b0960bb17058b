#include "api/feed/watch_group.h"

#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

/* This member's records of the group that has all watched secrets. */
struct watched_group {
    Redoubt__Groups *groups;     /* owned */
    const Redoubt__Group *group; /* NULL if there is no such group */
    Redoubt__GroupLog *log;      /* owned */
    uint64_t head;
    uint64_t whole; /* this member has every change up to this stamp */
};

static void watched_group_fini(struct watched_group *watched) {
    groups_release(&watched->groups);
    group_log_release(&watched->log);
}

/* --- finding the group --- */

/* A replica or a copy under the group's prefix exists only in this region. Another member could not
 * report its changes, so a watch that includes one stays with this region's cursors. */
static enum errc find_group_of(const struct view *view, const Redoubt__Groups *groups,
                               const char *account, const char *name, bool is_prefix,
                               const Redoubt__Group **ret) {
    const Redoubt__Group *group = groups_find_secret(groups, account, name);
    bool has_foreign = false;
    const enum errc code =
        group != NULL ? view_has_foreign(view, account, name, is_prefix, &has_foreign) : OK;

    *ret = group != NULL && !group->is_leaving && !has_foreign ? group : NULL;
    return code;
}

static enum errc find_group(const struct watch_scan *scan, const Redoubt__Groups *groups,
                            const Redoubt__Group **ret) {
    const struct op_context *context = scan->context;
    enum errc code = OK;

    if (scan->secrets == NULL) {
        return find_group_of(context->view, groups, context->caller->account, scan->prefix, true,
                             ret);
    }
    for (size_t i = 0; code == OK && i < scan->n_secrets && (i == 0 || *ret != NULL); i++) {
        const struct watched_secret *secret = &scan->secrets[i];
        const Redoubt__Group *group = NULL;

        code = find_group_of(context->view, groups, secret->account, secret->name, false, &group);
        *ret = i == 0 || group == *ret ? group : NULL;
    }
    return code;
}

static enum errc watched_group_read(const struct watch_scan *scan, struct watched_group *ret) {
    const struct view *view = scan->context->view;
    enum errc code = view_groups(view, &ret->groups);

    code = code == OK && ret->groups != NULL ? find_group(scan, ret->groups, &ret->group) : code;
    if (code != OK || ret->group == NULL) {
        return code;
    }
    code = view_group_log(view, ret->group->id, &ret->log);
    code = code == OK ? view_group_head(view, ret->group->id, &ret->head) : code;
    if (code != OK || ret->log == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    ret->whole = group_is_led_by(ret->group, scan->context->region) && !ret->group->is_settling
                     ? ret->head
                     : group_whole(ret->log);
    return OK;
}

/* --- histories --- */

static uint64_t hash_of(const Redoubt__GroupEpoch *epoch) {
    const uint64_t numbers[] = {epoch->number, (uint64_t)epoch->began_ms, epoch->round, epoch->life,
                                epoch->term};
    uint64_t hash = fnv1a(FNV1A_START, epoch->region, strlen(epoch->region));

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        uint8_t bytes[sizeof(uint64_t)];

        put_le64(bytes, numbers[i]);
        hash = fnv1a(hash, bytes, sizeof(bytes));
    }
    return hash;
}

enum rebase {
    REBASE_DONE,
    REBASE_UNKNOWN, /* this member has not heard of the epoch yet, or its history is another one */
    REBASE_LOST,    /* a failover may have discarded a change that the watcher has seen */
};

/* Moves a position into this member's history, where later epochs have used the stamps above their
 * forks again. A takeover by a majority has kept every change that the feed may have reported, so
 * it is enough to go back to the fork. */
static enum rebase rebase(const struct watched_group *watched, struct group_position *position) {
    const Redoubt__GroupLog *log = watched->log;
    struct group_position moved = *position;
    size_t i = log->n_history;

    while (i > 0 && hash_of(log->history[i - 1]->epoch) != position->epoch) {
        i--;
    }
    if (i == 0) {
        return REBASE_UNKNOWN;
    }
    for (; i < log->n_history; i++) {
        const Redoubt__GroupBranch *branch = log->history[i];

        if (position->after > branch->fork &&
            (!branch->has_may_lose || branch->may_lose || !watched->group->config->acks_majority)) {
            return REBASE_LOST;
        }
        moved.since = moved.since < branch->fork ? moved.since : branch->fork;
        moved.after = moved.after < branch->fork ? moved.after : branch->fork;
    }
    moved.epoch = hash_of(watched->group->epoch);
    *position = moved;
    return REBASE_DONE;
}

/* --- reading the log --- */

struct log_walk {
    struct watch_scan *scan;
    const char *account;
    struct group_position *position;
    bool has_stopped;
    enum errc code;
};

static bool is_watched(const struct watch_scan *scan, const char *name) {
    for (size_t i = 0; i < scan->n_secrets; i++) {
        if (strcmp(scan->secrets[i].name, name) == 0) {
            return true;
        }
    }
    return scan->secrets == NULL && !name_is_of_key_item(name) &&
           strncmp(name, scan->prefix, strlen(scan->prefix)) == 0;
}

static enum errc visit_row(const struct log_walk *walk, uint64_t stamp, const char *name) {
    struct recent_change change = {.index = stamp,
                                   .kind = RECENT_REMOVED,
                                   .account = walk->account,
                                   .name = name,
                                   .suffix = "",
                                   .group_stamp = stamp};
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc code =
        view_secret_labelled(walk->scan->context->view, walk->account, name, &secret);

    if (secret != NULL && secret->group != NULL) {
        change.kind = recent_kind_since(secret, walk->position->since);
        change.suffix = secret->suffix;
    }
    return code == OK ? watch_scan_visit(walk->scan, &change) : code;
}

static bool take_row(void *arg, uint64_t stamp, const Redoubt__GroupChange *row) {
    struct log_walk *walk = arg;
    struct watch_scan *scan = walk->scan;

    walk->has_stopped = scan->walk.effort == 0;
    if (!walk->has_stopped) {
        scan->walk.effort--;
        walk->code = is_watched(scan, row->name) ? visit_row(walk, stamp, row->name) : OK;
        walk->has_stopped = walk->code != OK || scan->is_unconfirmed || scan->walk.is_lost;
    }
    walk->position->after = walk->has_stopped ? walk->position->after : stamp;
    return !walk->has_stopped;
}

/* The rows above `whole` have gaps, which this member fills later. Its own recent changes will then
 * report them, but another member would not. A position therefore never passes `whole`. */
static enum errc read_log(struct watch_scan *scan, const struct watched_group *watched,
                          struct group_position *position) {
    const struct view *view = scan->context->view;
    const uint64_t former = position->after;
    const uint64_t highest = former > watched->whole ? former : watched->whole;
    struct log_walk walk = {
        .scan = scan, .account = watched->group->config->account, .position = position};

    scan->walk.effort = WATCH_SCAN_EFFORT;
    enum errc code = view_each_group_change(view, watched->group->id, former, take_row, &walk);

    code = code != OK ? code : walk.code;
    if (code != OK || walk.has_stopped) {
        scan->walk.is_lost = scan->walk.is_lost || position->after > highest;
        return code;
    }
    position->after = highest;
    scan->walk.is_complete = true;
    return view_applied(view, &scan->walk.position);
}

enum errc watch_group_scan(struct watch_scan *scan, struct group_position *position) {
    AUTO(watched_group_fini) struct watched_group watched = {.groups = NULL};
    const enum errc code = watched_group_read(scan, &watched);

    scan->reads_group_log = true;
    if (code != OK || watched.group == NULL || watched.group->id != position->group) {
        scan->walk.is_lost = true;
        return code;
    }
    const enum rebase outcome = watched.group->has_copy && !watched.group->has_rewind_to
                                    ? rebase(&watched, position)
                                    : REBASE_UNKNOWN;

    scan->is_unconfirmed = outcome == REBASE_UNKNOWN;
    /* The limit on a region's recent changes also bounds the work of this scan. */
    scan->walk.is_lost =
        outcome == REBASE_LOST ||
        (outcome == REBASE_DONE && watched.head > position->after + RECENT_ENTRIES);
    return scan->is_unconfirmed || scan->walk.is_lost ? OK : read_log(scan, &watched, position);
}

bool watch_group_has_lost(const struct watch_scan *scan, struct group_position position) {
    AUTO(watched_group_fini) struct watched_group watched = {.groups = NULL};

    return watched_group_read(scan, &watched) == OK && watched.group != NULL &&
           watched.group->id == position.group && rebase(&watched, &position) == REBASE_LOST;
}

/* --- the next position --- */

/* While names are pending, the watcher has yet to learn what replaces their lost states. It keeps
 * its former position, so that another member tells it. */
enum errc watch_group_advance(const struct watch_scan *scan, bool is_reset,
                              struct group_position *position) {
    AUTO(watched_group_fini) struct watched_group watched = {.groups = NULL};
    unsigned level = 0;
    enum errc code = watched_group_read(scan, &watched);

    code = code == OK && watched.group != NULL ? view_level(scan->context->view, &level) : code;
    if (code != OK || level < LEVEL_OF_SHARED_TOKENS) {
        *position = (struct group_position){.group = 0};
        return code;
    }
    const Redoubt__Group *group = watched.group;

    if (is_reset || position->group != group->id) {
        *position = (struct group_position){.group = 0};
    }
    if (!is_reset &&
        (!scan->walk.is_complete || watched.log->pending > 0 || group->has_rewind_to)) {
        return OK;
    }
    const uint64_t known =
        position->group != 0 && rebase(&watched, position) == REBASE_DONE ? position->after : 0;
    const uint64_t stamp = known > watched.whole ? known : watched.whole;

    *position = (struct group_position){
        .group = group->id, .epoch = hash_of(group->epoch), .since = stamp, .after = stamp};
    return OK;
}

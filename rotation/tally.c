#include "rotation/tally.h"

#include "base/metrics.h"
#include "storage/groups/group_role.h"

#include <stdio.h>
#include <string.h>

struct turn {
    struct tally *tally;
    const struct view *records; /* one that nobody walks */
    Redoubt__Groups *groups;    /* owned; may be NULL */
    size_t n;
};

static bool is_overdue(const struct view *view, const struct due *due, int64_t now_ms) {
    Redoubt__Secret *secret = NULL;
    bool ret;

    ret = view_secret(view, due->account, due->name, &secret) == OK && secret != NULL &&
          secret->rotation != NULL && secret->rotation->has_next_rotation_ms &&
          secret->rotation->next_rotation_ms < now_ms;
    redoubt__secret__free_unpacked(secret, NULL);
    return ret;
}

/* The primary of a failover group counts that group's rotations. */
static bool runs_elsewhere(const struct turn *turn, const struct due *due) {
    struct group_lookup lookup;

    return view_group_in(turn->records, turn->groups, due->account, due->name, &lookup) == OK &&
           lookup.role == GROUP_FOLLOWER;
}

static bool count(void *arg, const struct due *due) {
    struct turn *turn = arg;
    struct tally *tally = turn->tally;

    if (due->kind == DUE_ROTATE && !runs_elsewhere(turn, due)) {
        tally->due += due->due_ms <= tally->now_ms ? 1 : 0;
        tally->overdue += is_overdue(turn->records, due, tally->now_ms) ? 1 : 0;
    }
    (void)snprintf(tally->account, sizeof(tally->account), "%s", due->account);
    (void)snprintf(tally->name, sizeof(tally->name), "%s", due->name);
    tally->last = (struct due){due->kind, due->due_ms, tally->account, tally->name};
    return ++turn->n < LIMIT_ROTATION_COUNT;
}

void tally_go_on(struct tally *tally, struct engine *engine, int64_t now_ms, uint64_t mono_ms) {
    struct turn turn = {.tally = tally};
    struct view *view, *records;
    bool is_first = !tally->is_counting;
    enum errc code = ERR_NO_MEMORY;

    if (is_first && mono_ms < tally->next_ms) {
        return;
    }
    if (is_first) {
        *tally = (struct tally){.is_counting = true, .now_ms = now_ms};
    }
    view = view_new(engine);
    records = view_new(engine);
    turn.records = records;
    if (view != NULL && records != NULL && view_groups(records, &turn.groups) == OK) {
        code = view_each_due(view, INT64_MAX, is_first ? NULL : &tally->last, count, &turn);
    }
    groups_release(&turn.groups);
    view_free(records);
    view_free(view);
    if (code == OK && turn.n == LIMIT_ROTATION_COUNT) {
        return;
    }
    if (code == OK) {
        metric_set(METRIC_ROTATIONS_DUE, tally->due);
        metric_set(METRIC_ROTATIONS_OVERDUE, tally->overdue);
    }
    tally->is_counting = false;
    tally->next_ms = mono_ms + LIMIT_ROTATION_COUNT_MS;
}

void tally_forget(struct tally *tally) {
    metric_unset(METRIC_ROTATIONS_DUE);
    metric_unset(METRIC_ROTATIONS_OVERDUE);
    *tally = (struct tally){.is_counting = false};
}

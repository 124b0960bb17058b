#include "api/status/rotation_read.h"

#include "model/secret_id.h"
#include "rotation/step.h"
#include "state/commands/rotation.h"
#include "storage/groups/group_role.h"
#include "storage/rotation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The reason of a failed attempt is stored as "STEP: CAUSE". */
static void fill_step(struct rotation_entry *out) {
    for (int step = 0; step < ROTATION_STEPS; step++) {
        const char *name = rotation_step_name((enum rotation_step)step);

        if (strncmp(out->reason, name, strlen(name)) == 0 && out->reason[strlen(name)] == ':') {
            (void)snprintf(out->step, sizeof(out->step), "%s", name);
        }
    }
}

static void fill_entry(struct rotation_entry *out, const Redoubt__RotationRun *run) {
    static const char *const outcomes[] = {
        [REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED] = "succeeded",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_FAILED] = "failed",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED] = "abandoned",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_CANCELLED] = "cancelled",
    };

    (void)snprintf(out->token, sizeof(out->token), "%s", run->token);
    (void)snprintf(out->reason, sizeof(out->reason), "%s", run->reason != NULL ? run->reason : "");
    fill_step(out);
    out->is_test = run->is_test;
    out->began_ms = run->began_ms;
    out->ended_ms = run->ended_ms;
    out->failures = run->failures;
    if (run->has_outcome && (size_t)run->outcome < ARRAY_LEN(outcomes)) {
        (void)snprintf(out->outcome, sizeof(out->outcome), "%s", outcomes[run->outcome]);
    }
}

static enum rotation_state state_of(const Redoubt__Secret *secret, const struct rotation_row *row,
                                    int64_t now_ms) {
    const Redoubt__RotationRun *run = rotation_run(secret);

    if (secret->has_deletion_ms) {
        return ROTATION_IS_RESTING;
    }
    if (row->promoted_in[0] != '\0') {
        return ROTATION_IS_FAILING;
    }
    if (run != NULL) {
        return run->failures > 0 ? ROTATION_IS_FAILING : ROTATION_IS_RUNNING;
    }
    if (row->due_ms == 0) {
        return ROTATION_IS_OFF;
    }
    if (row->next_ms != 0 && row->next_ms < now_ms) {
        return ROTATION_IS_OVERDUE;
    }
    return row->due_ms <= now_ms ? ROTATION_IS_DUE : ROTATION_IS_SCHEDULED;
}

const char *rotation_abandoned_version(const Redoubt__Secret *secret) {
    const Redoubt__Version *unfinished = rotation_unfinished(secret);

    return unfinished != NULL && rotation_run(secret) == NULL ? unfinished->id : NULL;
}

static void fill_row(struct rotation_row *out, const Redoubt__Groups *groups, const char *account,
                     const Redoubt__Secret *secret, int64_t now_ms) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const Redoubt__RotationRun *run = rotation_run(secret);
    const Redoubt__Group *group = groups_find_secret(groups, account, secret->name);
    const char *left = rotation_abandoned_version(secret);

    *out = (struct rotation_row){.state = ROTATION_IS_OFF};
    (void)snprintf(out->left, sizeof(out->left), "%s", left != NULL ? left : "");
    (void)snprintf(out->account, sizeof(out->account), "%s", account);
    (void)snprintf(out->name, sizeof(out->name), "%s", secret->name);
    if (rotation != NULL) {
        const char *function = rotation->function_arn;
        (void)snprintf(out->function, sizeof(out->function), "%s",
                       function != NULL ? function : "");
        out->last_ms = rotation->last_rotated_ms;
        out->next_ms = rotation->enabled ? rotation->next_rotation_ms : 0;
    }
    if (!rotation_due(secret, &out->due_ms)) {
        out->due_ms = 0;
    }
    if (run != NULL) {
        fill_entry(&out->run, run);
    }
    if (out->due_ms != 0 && rotation_is_paused(secret)) {
        successors_write(secret, out->promoted_in);
    }
    if ((out->due_ms != 0 || run != NULL) && group != NULL &&
        group_role(group, groups->region, secret) == GROUP_FOLLOWER) {
        (void)snprintf(out->runs_in, sizeof(out->runs_in), "%s", group->promised->region);
    }
    out->state = state_of(secret, out, now_ms);
}

enum rotation_state rotation_state_at(const Redoubt__Secret *secret, int64_t now_ms) {
    struct rotation_row row;

    fill_row(&row, NULL, "", secret, now_ms);
    return row.state;
}

enum errc rotation_read_secret(const struct view *view, const char *account,
                               const Redoubt__Secret *secret, int64_t now_ms,
                               struct rotation_page *ret) {
    const Redoubt__RotationWork *work = secret->rotation_work;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(view, &groups);

    fill_row(&ret->rows[ret->n++], groups, account, secret, now_ms);
    for (size_t i = 0; work != NULL && i < work->n_past && i < ARRAY_LEN(ret->past); i++) {
        fill_entry(&ret->past[ret->n_past++], work->past[i]);
    }
    return code;
}

/* --- Many secrets --- */

struct walk {
    const struct view *view;
    const Redoubt__Groups *groups; /* may be NULL */
    struct rotation_page *page;
    const struct rotation_query *query;
    size_t looked_at;
    enum errc code;
};

static bool is_failing(const struct rotation_row *row) {
    return row->state == ROTATION_IS_FAILING || row->state == ROTATION_IS_OVERDUE;
}

/* A cursor has the form "KIND:DUE:ACCOUNT:NAME". */
static void write_place(const struct due *due, char out[ROTATION_PLACE_TEXT + 1]) {
    (void)snprintf(out, ROTATION_PLACE_TEXT + 1, "%d:%" PRId64 ":%s:%s", (int)due->kind,
                   due->due_ms, due->account, due->name);
}

/* Parses a cursor. Modifies `text` in place, and *ret points into it. */
static bool read_place(char *text, struct due *ret) {
    char *end;

    if (text[0] < '1' || text[0] > '9' || text[1] != ':') {
        return false;
    }
    ret->kind = (enum due_kind)(text[0] - '0');
    ret->due_ms = strtoll(text + 2, &end, 10);
    if (end == text + 2 || *end != ':' || strlen(end) < 1 + LIMIT_ACCOUNT + 1 + 1 ||
        end[1 + LIMIT_ACCOUNT] != ':') {
        return false;
    }
    end[1 + LIMIT_ACCOUNT] = '\0';
    ret->account = end + 1;
    ret->name = end + 1 + LIMIT_ACCOUNT + 1;
    return account_is_valid(ret->account) && strlen(ret->name) <= LIMIT_NAME;
}

static void add_row(struct walk *walk, const struct due *due) {
    struct rotation_row *row = &walk->page->rows[walk->page->n];
    Redoubt__Secret *secret = NULL;

    walk->code = view_secret(walk->view, due->account, due->name, &secret);
    if (walk->code == OK && secret != NULL) {
        fill_row(row, walk->groups, due->account, secret, walk->query->now_ms);
        walk->page->n += !walk->query->only_failing || is_failing(row) ? 1 : 0;
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

static bool see_due(void *arg, const struct due *due) {
    struct walk *walk = arg;

    if (due->kind == DUE_ROTATE &&
        (walk->query->account[0] == '\0' || strcmp(walk->query->account, due->account) == 0)) {
        add_row(walk, due);
    }
    if (walk->page->n == ARRAY_LEN(walk->page->rows) || ++walk->looked_at == LIMIT_LIST_SCAN) {
        write_place(due, walk->page->next);
        return false;
    }
    return walk->code == OK;
}

enum errc rotation_read_page(const struct view *view, const struct rotation_query *query,
                             struct rotation_page *ret) {
    struct walk walk = {.view = view, .page = ret, .query = query};
    const bool has_cursor = query->after[0] != '\0';
    char cursor[ROTATION_PLACE_TEXT + 1];
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct due after;

    if (snprintf(cursor, sizeof(cursor), "%s", query->after) >= (int)sizeof(cursor) ||
        (has_cursor && !read_place(cursor, &after))) {
        return ERR_MALFORMED;
    }
    enum errc code = view_groups(view, &groups);
    walk.groups = groups;
    if (code == OK) {
        code = view_each_due(view, INT64_MAX, has_cursor ? &after : NULL, see_due, &walk);
    }
    return code == OK ? walk.code : code;
}

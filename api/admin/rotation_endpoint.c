#include "api/admin/rotation_endpoint.h"

#include "api/admin/admin_secret.h"
#include "api/operations/op.h"
#include "api/secretsmanager/op_support.h"
#include "api/service_event.h"
#include "api/status/rotation_report.h"
#include "base/mailbox.h"
#include "model/secret_id.h"
#include "rotation/managed.h"
#include "state/commands/rotation.h"
#include "storage/rotation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int64_t now_of(const struct admin_request *admin) {
    const struct service *service = admin->service;

    return service->clock != NULL ? region_clock_date_ms(service->clock)
                                  : world_wall_ms(service->world);
}

/* --- one secret --- */

static void fill_entry(struct rotation_entry *out, const Redoubt__RotationRun *run) {
    static const char *const outcomes[] = {
        [REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED] = "succeeded",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_FAILED] = "failed",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED] = "abandoned",
        [REDOUBT__ROTATION_OUTCOME__ROTATION_CANCELLED] = "cancelled",
    };

    (void)snprintf(out->token, sizeof(out->token), "%s", run->token);
    (void)snprintf(out->reason, sizeof(out->reason), "%s", run->reason != NULL ? run->reason : "");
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

/* A version that an older release, a cancelled rotation or somebody's hand has left under
 * AWSPENDING. NULL: none. */
static const char *version_left(const Redoubt__Secret *secret) {
    const Redoubt__Version *unfinished = rotation_unfinished(secret);

    return unfinished != NULL && rotation_run(secret) == NULL ? unfinished->id : NULL;
}

static void fill_row(struct rotation_row *out, const char *account, const Redoubt__Secret *secret,
                     int64_t now_ms) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const Redoubt__RotationRun *run = rotation_run(secret);
    const char *left = version_left(secret);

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
    out->state = state_of(secret, out, now_ms);
}

static void fill_past(struct rotation_page *page, const Redoubt__RotationWork *work) {
    for (size_t i = 0; work != NULL && i < work->n_past && i < ARRAY_LEN(page->past); i++) {
        fill_entry(&page->past[page->n_past++], work->past[i]);
    }
}

/* --- many of them --- */

struct walk {
    const struct view *view;
    struct rotation_page *page;
    const char *account; /* "": of all */
    bool only_failing;
    int64_t now_ms;
    size_t looked_at;
    enum errc code;
};

static bool is_failing(const struct rotation_row *row) {
    return row->state == ROTATION_IS_FAILING || row->state == ROTATION_IS_OVERDUE;
}

/* "KIND:DUE:ACCOUNT:NAME" */
static void write_place(const struct due *due, char out[ROTATION_PLACE_TEXT + 1]) {
    (void)snprintf(out, ROTATION_PLACE_TEXT + 1, "%d:%" PRId64 ":%s:%s", (int)due->kind,
                   due->due_ms, due->account, due->name);
}

/* Texts borrow from `text`, which is cut apart. */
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
        fill_row(row, due->account, secret, walk->now_ms);
        walk->page->n += !walk->only_failing || is_failing(row) ? 1 : 0;
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

static bool see_due(void *arg, const struct due *due) {
    struct walk *walk = arg;

    if (due->kind == DUE_ROTATE &&
        (walk->account[0] == '\0' || strcmp(walk->account, due->account) == 0)) {
        add_row(walk, due);
    }
    if (walk->page->n == ARRAY_LEN(walk->page->rows) || ++walk->looked_at == LIMIT_LIST_SCAN) {
        write_place(due, walk->page->next);
        return false;
    }
    return walk->code == OK;
}

/* False: the admin request is answered. */
static bool fill_page(struct admin_request *admin, const struct view *view,
                      struct rotation_page *page) {
    struct admin_ask *ask = &admin->ask;
    struct walk walk = {.view = view,
                        .page = page,
                        .account = ask->account,
                        .only_failing = admin_how_has(ask, ROTATION_HOW_FAILING),
                        .now_ms = now_of(admin)};
    struct due after;
    enum errc code;

    if (ask->after[0] != '\0' && !read_place(ask->after, &after)) {
        admin_fail(admin, ERR_MALFORMED, "after: as it was answered");
        return false;
    }
    code = view_each_due(view, INT64_MAX, ask->after[0] != '\0' ? &after : NULL, see_due, &walk);
    if (code == OK) {
        code = walk.code;
    }
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
    return code == OK;
}

static bool fill_one(struct admin_request *admin, const struct view *view,
                     struct rotation_page *page) {
    Redoubt__Secret *secret = admin_find_secret(admin, view);

    if (secret == NULL) {
        return false;
    }
    fill_row(&page->rows[page->n++], admin->ask.account, secret, now_of(admin));
    fill_past(page, secret->rotation_work);
    redoubt__secret__free_unpacked(secret, NULL);
    return true;
}

static void show_status(struct admin_request *admin) {
    struct rotation_page *page = calloc(1, sizeof(*page));
    struct view *view = view_new(admin->service->engine);

    if (page == NULL || view == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        (void)snprintf(page->region, sizeof(page->region), "%s", admin->service->region);
        if (admin->ask.secret[0] != '\0' ? fill_one(admin, view, page)
                                         : fill_page(admin, view, page)) {
            admin_reply_json(admin, &rotation_page_json, page);
        }
    }
    view_free(view);
    free(page);
}

void rotation_status_read(struct admin_request *admin) {
    if (admin_needs_how(admin, ROTATION_HOW_FAILING)) {
        admin_read(admin, show_status);
    }
}

/* --- now --- */

/* The rotation that has begun, and one whose end only this command has found. */
static void tell(struct admin_request *admin, const char *arn, const Redoubt__Result *result) {
    struct rotation_event event = {
        .account = admin->ask.account, .arn = arn, .time_ms = now_of(admin)};
    struct buf *events = &admin->event.events;

    admin->event.account = admin->ask.account;
    buf_init(events, LIMIT_AUDIT_EVENTS);
    if (result->ended_rotation != NULL) {
        rotation_event_end(result->ended_rotation, &event);
        service_event_rotation(events, admin->service, &event);
    }
    event.news = ROTATION_NEWS_STARTED;
    event.is_test = false;
    event.token = result->version_id;
    event.reason = NULL;
    service_event_rotation(events, admin->service, &event);
}

static void reply_begun(struct admin_request *admin) {
    const Redoubt__Result *result = admin->proposal->result;
    struct buf *answer = &admin->event.done;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), admin->service->region, admin->ask.account, result->name,
               result->suffix);
    buf_init(answer, ADMIN_ANSWER_MAX);
    buf_printf(answer, "{\"arn\":\"%s\",\"token\":\"%s\"}\n", arn, result->version_id);
    tell(admin, arn, result);
    if (admin->service->rotations != NULL) {
        mailbox_wake(admin->service->rotations);
    }
    admin_reply(admin, answer);
}

static void propose(struct admin_request *admin, Redoubt__Secret *secret) {
    const struct service *service = admin->service;
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__Quotas quotas;
    char token[UUID_TEXT];

    world_uuid(service->world, token);
    command_quotas(service->quotas != NULL ? service->quotas : &quotas_default, &quotas);
    quotas.versions_kept = (uint32_t)quotas_most.versions_kept; /* the leader's jobs prune */
    ref.account = admin->ask.account;
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    set.ref = &ref;
    set.token = token;
    set.has_immediately = set.immediately = true;
    set.has_now_ms = true;
    set.now_ms = now_of(admin);
    set.quotas = &quotas;
    admin_propose(admin, COMMAND_ROTATION_SET, &set.base, reply_begun);
}

static void begin_rotation(struct admin_request *admin);

/* The function may have gone since it was configured: RotateSecret asks, too. */
static void ask_function(struct admin_request *admin, const char *function) {
    free(admin->work);
    admin->work = strdup(function);
    admin->work_free = free;
    if (admin->work == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        admin_probe(admin, admin->work, begin_rotation);
    }
}

/* admin->work is the function that was asked. */
static void begin_with(struct admin_request *admin, Redoubt__Secret *secret) {
    const char *function = secret->rotation != NULL ? secret->rotation->function_arn : NULL;
    const char *asked = admin->work;
    const char *left = version_left(secret);
    bool has_to_be_there = function != NULL && !managed_is(function);
    struct err err;

    if (secret->type != NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "It is a managed external secret: a partner of AWS would rotate it.");
    } else if (rotation_check_paused(secret, &err) != OK) {
        admin_fail(admin, ERR_INVALID_REQUEST, "%s", err.message);
    } else if (function != NULL && left != NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Version %s still carries AWSPENDING, although no rotation is under way.", left);
    } else if (has_to_be_there && (asked == NULL || strcmp(asked, function) != 0)) {
        ask_function(admin, function);
    } else if (has_to_be_there && admin->probe.code != OK) {
        admin_fail(admin, ERR_ACCESS_DENIED, "%s", OP_SENTENCE_NO_FUNCTION);
    } else {
        propose(admin, secret);
    }
}

static void begin_rotation(struct admin_request *admin) {
    struct view *view = view_new(admin->service->engine);
    Redoubt__Secret *secret = NULL;

    if (view == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    secret = admin_find_secret(admin, view);
    view_free(view);
    if (secret != NULL) {
        begin_with(admin, secret);
        redoubt__secret__free_unpacked(secret, NULL);
    }
}

void rotation_run_run(struct admin_request *admin) {
    admin_read(admin, begin_rotation);
}

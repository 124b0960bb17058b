#include "jobs/due_times.h"

#include "api/service_event.h"
#include "cluster/raft/decide.h"
#include "model/secret_id.h"
#include "rotation/group_rules.h"
#include "state/commands/rotation.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/kms.h"
#include "storage/related_keys.h"
#include "storage/rotation.h"

enum { WINDOW_MAX_MS = 24 * 60 * 60 * 1000 }; /* no rotation window is longer than its day */

struct scan {
    const struct service *service;
    int64_t now_ms;
    int64_t next_ms; /* INT64_MAX until a time is found */
    unsigned n_started;
    enum errc code;
};

/* Reads the current record of the secret. *ret is NULL unless this region may rotate the secret. */
static enum errc read_rotating_secret(const struct scan *scan, const struct due *due,
                                      Redoubt__Secret **ret) {
    struct view *view = view_new(scan->service->engine);
    struct group_lookup lookup = {.group = NULL};
    enum errc code =
        view != NULL ? view_group_of(view, due->account, due->name, &lookup) : ERR_NO_MEMORY;
    int64_t due_ms;

    if (code == OK && group_lets_begin(&lookup)) {
        code = view_secret(view, due->account, due->name, ret);
    }
    if (*ret != NULL && (!rotation_due(*ret, &due_ms) || rotation_is_paused(*ret))) {
        secret_release(ret);
        *ret = NULL;
    }
    group_lookup_fini(&lookup);
    view_free(view);
    return code;
}

static enum errc scan_due_rows(struct scan *scan, int64_t until_ms,
                               bool (*each)(void *arg, const struct due *due)) {
    struct view *view = view_new(scan->service->engine);
    const enum errc code =
        view != NULL ? view_each_due(view, until_ms, NULL, each, scan) : ERR_NO_MEMORY;

    view_free(view);
    return code == OK ? scan->code : code;
}

/* ---- the next time ---- */

static void note_time(struct scan *scan, int64_t at_ms) {
    if (at_ms > scan->now_ms && at_ms < scan->next_ms) {
        scan->next_ms = at_ms;
    }
}

static bool note_rotation(void *arg, const struct due *due) {
    struct scan *scan = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    int64_t start_ms;

    if (due->due_ms - WINDOW_MAX_MS > scan->next_ms) {
        return false;
    }
    if (due->kind == DUE_ROTATE) {
        scan->code = read_rotating_secret(scan, due, &secret);
    }
    if (secret != NULL) {
        note_time(scan, due->due_ms);
        if (rotation_window_start(secret, scan->now_ms, &start_ms)) {
            note_time(scan, start_ms);
        }
    }
    return scan->code == OK;
}

static bool note_key(void *arg, const char *account, const Redoubt__Key *key) {
    int64_t rotation_ms;

    (void)account;
    for (size_t i = 0; i < key_count_parts(key); i++) {
        if (key_part_at(key, i)->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION) {
            note_time(arg, key_part_at(key, i)->deletion_ms);
        }
    }
    if (key_is_enabled_somewhere(key) && kms_next_rotation(key, &rotation_ms)) {
        note_time(arg, rotation_ms);
    }
    return true;
}

enum errc due_times_next(const struct service *service, int64_t now_ms, int64_t *ret_ms) {
    struct scan scan = {.service = service, .now_ms = now_ms, .next_ms = INT64_MAX};
    struct view *view = view_new(service->engine);
    enum errc code = view != NULL ? view_each_key(view, NULL, "", note_key, &scan) : ERR_NO_MEMORY;

    view_free(view);
    if (code == OK) {
        code = scan_due_rows(&scan, INT64_MAX, note_rotation);
    }
    *ret_ms = scan.next_ms != INT64_MAX ? scan.next_ms : 0;
    return code;
}

/* ---- starting rotations ---- */

static void report_start(const struct scan *scan, const char *account,
                         const Redoubt__Result *result) {
    char arn[ARN_MAX + 1];
    const struct rotation_event event = {.news = ROTATION_NEWS_STARTED,
                                         .account = account,
                                         .arn = arn,
                                         .token = result->version_id,
                                         .time_ms = scan->now_ms};

    secret_arn(arn, sizeof(arn), scan->service->region, account, result->name, result->suffix);
    service_event_report_rotation(scan->service, &event);
}

/* If the command is refused, the runner begins the rotation at its regular time. */
static enum errc start_rotation(struct scan *scan, const char *account,
                                const Redoubt__Secret *secret) {
    const struct service *service = scan->service;
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__Quotas quotas;
    char token[UUID_TEXT];

    world_uuid(service->world, token);
    command_quotas(service->quotas, &quotas);
    ref.account = op_lend(account);
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    set.ref = &ref;
    set.token = token;
    set.quotas = &quotas;
    FIELD_SET(&set, immediately, true);
    FIELD_SET(&set, now_ms, scan->now_ms);
    struct proposal *proposal = proposal_new(COMMAND_ROTATION_SET, &set.base);
    const enum errc code = proposal != NULL ? node_decide(service->node, proposal) : ERR_NO_MEMORY;

    if (code == OK && proposal->result->code == OK) {
        report_start(scan, account, proposal->result);
        scan->n_started++;
    }
    proposal_free(proposal);
    return code;
}

static bool start_if_open(void *arg, const struct due *due) {
    struct scan *scan = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    int64_t start_ms;

    if (due->kind == DUE_ROTATE && due->due_ms > scan->now_ms) {
        scan->code = read_rotating_secret(scan, due, &secret);
    }
    if (secret != NULL && rotation_window_start(secret, scan->now_ms, &start_ms) &&
        start_ms <= scan->now_ms) {
        scan->code = start_rotation(scan, due->account, secret);
    }
    return scan->code == OK;
}

enum errc due_times_start_rotations(const struct service *service, int64_t now_ms,
                                    unsigned *n_started) {
    struct scan scan = {.service = service, .now_ms = now_ms};
    const enum errc code = scan_due_rows(&scan, now_ms + WINDOW_MAX_MS, start_if_open);

    *n_started += scan.n_started;
    return code;
}

/* The drill's checks of the KMS keys, rotation functions and databases that a member needs. One
 * scan of the member's own copy collects the distinct ones, and each of them is then tried once. */
#include "api/admin/groups/group_drill.h"
#include "model/stages.h"
#include "rotation/database/database_probe.h"
#include "rotation/managed_values.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_functions.h"
#include "storage/vault.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DISTINCT_MAX = 256, /* keys, and as many functions and databases */
    TURN_SECRETS = 250, /* the worker serves other requests after so many secrets */
    /* No turn and no probe begins later than this. The checks of the region that got the request,
     * and then those of the other members, must fit into one request. */
    BUDGET_MS = LIMIT_ADMIN_MS / 3,
};

enum kind { KEYS, FUNCTIONS, DATABASES, KINDS };
static const char *const kind_names[KINDS] = {"keys", "functions", "databases"};

/* A key, a function or a database. */
struct need {
    const char *name;   /* NULL for a database, whose address is part of a value */
    const char *secret; /* the first secret that needs it */
    struct database_secret server;
};

struct needs {
    struct need items[DISTINCT_MAX];
    size_t n;
    size_t n_tried;
    bool is_full; /* the secrets have more needs than the list holds */
    uint64_t n_problems;
    enum drill_outcome unlisted; /* the worst of the problems that are only counted */
};

struct drill_scan {
    struct task *task;
    const Redoubt__GroupConfig *config;
    struct needs needs[KINDS];
    char after[LIMIT_NAME + 1];
    uint64_t n_secrets;
    unsigned in_turn;
    bool is_complete;
    enum errc code;
    uint64_t until_ms;
    struct database_probe probe;
    task_fn *then;
};

static bool has_time(const struct drill_scan *scan) {
    return world_mono_ms(scan->task->service->world) < scan->until_ms;
}

/* Counts a problem, and returns true if it is also to be listed. */
static bool count_problem(struct drill_scan *scan, enum kind kind, enum drill_outcome outcome) {
    struct needs *needs = &scan->needs[kind];

    if (++needs->n_problems <= DRILL_PROBLEMS_MAX) {
        return true;
    }
    needs->unlisted = outcome > needs->unlisted ? outcome : needs->unlisted;
    return false;
}

#define PROBLEM(scan, kind, outcome, ...)                                                          \
    (count_problem(scan, kind, outcome)                                                            \
         ? DRILL_ADD((scan)->task, kind_names[kind], outcome, __VA_ARGS__)                         \
         : (void)0)

/* Returns NULL if the list is full. */
static struct need *need_new(struct drill_scan *scan, enum kind kind, const char *secret) {
    struct needs *needs = &scan->needs[kind];

    if (needs->n == DISTINCT_MAX) {
        needs->is_full = true;
        return NULL;
    }
    needs->items[needs->n].secret = arena_strdup(scan->task->arena, secret);
    return &needs->items[needs->n++];
}

/* Returns true if `name` is new, and has been added to the list. */
static bool add_name(struct drill_scan *scan, enum kind kind, const char *name,
                     const char *secret) {
    const struct needs *needs = &scan->needs[kind];

    for (size_t i = 0; i < needs->n; i++) {
        if (texts_are_equal(needs->items[i].name, name)) {
            return false;
        }
    }
    struct need *need = need_new(scan, kind, secret);

    if (need != NULL) {
        need->name = arena_strdup(scan->task->arena, name);
    }
    return need != NULL;
}

/* --- The scan --- */

static void check_key(struct drill_scan *scan, const Redoubt__Secret *secret) {
    const struct task *task = scan->task;
    const char *name = kms_key_or_default(secret->kms_key_id);
    const struct vault_place place = {task->service->region, scan->config->account, secret->name,
                                      secret->suffix, "drill"};
    struct err err = {.code = OK};
    char *key = NULL;

    if (!add_name(scan, KEYS, name != NULL ? name : VAULT_DEFAULT_ALIAS, secret->name)) {
        return;
    }
    enum errc code = vault_resolve_key_of(task->view, place.account, secret, &key, &err);

    scan->needs[KEYS].n_tried++;
    if (code == OK) {
        code = vault_check_key(task->service->keyring, task->view, &place, key, &err);
    } else if (code == ERR_RESOURCE_NOT_FOUND && name == NULL) {
        code = OK; /* the first write creates the default key */
    }
    free(key);
    if (code != OK) {
        PROBLEM(scan, KEYS, DRILL_FAILED,
                "The KMS key %s, which %s needs, does not exist or is not enabled in this region.",
                name != NULL ? name : VAULT_DEFAULT_ALIAS, secret->name);
    }
}

/* The value may be encrypted under another key than the one that the secret's alias names now. */
static enum errc check_value(struct drill_scan *scan, const Redoubt__Secret *secret) {
    const Redoubt__Version *current = version_labelled(secret, STAGE_CURRENT);
    const struct view *view = scan->task->view;
    Redoubt__Sealed *sealed = NULL;
    bool has_key = true;
    enum errc code =
        current != NULL && current->has_kind
            ? view_value(view, scan->config->account, secret->name, current->id, &sealed)
            : OK;

    if (sealed != NULL) {
        code = vault_has_key(view, scan->config->account, sealed, &has_key);
    }
    if (code == OK && !has_key) {
        PROBLEM(scan, KEYS, DRILL_FAILED,
                "The current value of %s is encrypted under the KMS key %s, which is not enabled "
                "in this region.",
                secret->name, sealed->key_id);
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
    return code;
}

static void add_database(struct drill_scan *scan, const struct database_secret *login,
                         const char *secret) {
    const struct needs *needs = &scan->needs[DATABASES];
    struct arena *arena = scan->task->arena;
    /* A login to MySQL names no database. */
    const char *database = login->engine == DATABASE_POSTGRES ? login->database : NULL;

    for (size_t i = 0; !arena->failed && i < needs->n; i++) {
        const struct database_secret *known = &needs->items[i].server;

        if (database_secret_is_same_server(known, login) && known->tls == login->tls &&
            texts_are_equal(known->database, database)) {
            return;
        }
    }
    struct need *need = need_new(scan, DATABASES, secret);

    /* The arena is wiped when the request ends. */
    if (need != NULL) {
        need->server = (struct database_secret){
            .engine = login->engine,
            .tls = login->tls,
            .host = arena_strdup(arena, login->host),
            .port = login->port,
            .database = database != NULL ? arena_strdup(arena, database) : NULL};
    }
}

static void find_database(struct drill_scan *scan, const Redoubt__Secret *secret,
                          const char *function) {
    const struct task *task = scan->task;
    const struct managed_context context = {.keyring = task->service->keyring,
                                            .region = task->service->region,
                                            .account = scan->config->account,
                                            .name = secret->name,
                                            .suffix = secret->suffix,
                                            .function = function};
    struct database_secret login;
    struct err err;

    if (managed_login_check(&context, task->view, secret, &login, &err) == OK) {
        add_database(scan, &login, secret->name);
        database_secret_fini(&login);
    } else {
        PROBLEM(scan, DATABASES, DRILL_FAILED, "This region could not rotate %s: %s", secret->name,
                err.message);
    }
}

static void find_rotation(struct drill_scan *scan, const Redoubt__Secret *secret) {
    const Redoubt__Rotation *rotation = secret->rotation;
    char room[FUNCTION_ARN_ROOM];

    if (rotation == NULL || !rotation->enabled || rotation->function_arn == NULL) {
        return;
    }
    const char *function =
        group_function_in(scan->config, rotation->function_arn, scan->task->service->region, room);

    if (managed_is(function)) {
        find_database(scan, secret, function);
    } else {
        (void)add_name(scan, FUNCTIONS, function, secret->name);
    }
}

static bool visit_secret(void *arg, const Redoubt__Secret *secret) {
    struct drill_scan *scan = arg;

    if (secret->group != NULL && !secret->has_deletion_ms) {
        scan->n_secrets++;
        check_key(scan, secret);
        scan->code = check_value(scan, secret);
        find_rotation(scan, secret);
    }
    (void)snprintf(scan->after, sizeof(scan->after), "%s", secret->name);
    return scan->code == OK && ++scan->in_turn < TURN_SECRETS;
}

/* --- The results --- */

static void add_success(struct drill_scan *scan, enum kind kind) {
    const size_t n = scan->needs[kind].n;

    if (n == 0) {
        DRILL_ADD(scan->task, kind_names[kind], DRILL_OK, "No secret needs any.");
    } else if (kind == KEYS) {
        DRILL_ADD(scan->task, kind_names[kind], DRILL_OK,
                  "Each key encrypts and decrypts (%zu tried), and each secret's current value is "
                  "under an enabled key (%" PRIu64 " checked).",
                  n, scan->n_secrets);
    } else if (kind == FUNCTIONS) {
        DRILL_ADD(scan->task, kind_names[kind], DRILL_OK,
                  "Each function is configured and passes a dry run (%zu tried). No rotation step "
                  "was called.",
                  n);
    } else {
        DRILL_ADD(scan->task, kind_names[kind], DRILL_OK,
                  "Each database answers a login of the unknown user " DATABASE_PROBE_USER
                  " (%zu tried). The secrets' passwords and privileges were not tested.",
                  n);
    }
}

static void summarize(struct drill_scan *scan, enum kind kind) {
    const struct needs *needs = &scan->needs[kind];
    const char *name = kind_names[kind];

    if (needs->n_problems > DRILL_PROBLEMS_MAX) {
        DRILL_ADD(scan->task, name, needs->unlisted, "Further problems, not listed: %" PRIu64 ".",
                  needs->n_problems - DRILL_PROBLEMS_MAX);
    }
    if (!scan->is_complete) {
        DRILL_ADD(scan->task, name, DRILL_UNKNOWN,
                  "The limit of %d s ended the check after the first %" PRIu64 " secrets.",
                  BUDGET_MS / 1000, scan->n_secrets);
    } else if (needs->n_tried < needs->n) {
        DRILL_ADD(scan->task, name, DRILL_UNKNOWN,
                  "The limit of %d s ended the check after %zu of %zu %s.", BUDGET_MS / 1000,
                  needs->n_tried, needs->n, name);
    } else if (needs->is_full) {
        DRILL_ADD(scan->task, name, DRILL_UNKNOWN,
                  "The secrets need more than %d %s, and only so many were checked.", DISTINCT_MAX,
                  name);
    } else if (needs->n_problems == 0) {
        add_success(scan, kind);
    }
}

/* --- The probes --- */

static task_fn probe_next;

static struct drill_scan *scan_of(const struct task *task) {
    return ((const struct drill *)task->work)->scan;
}

static enum errc function_probed(struct task *task) {
    struct drill_scan *scan = scan_of(task);
    struct needs *needs = &scan->needs[FUNCTIONS];
    const struct need *need = &needs->items[needs->n_tried++];

    if (task->probe.code != OK) {
        PROBLEM(scan, FUNCTIONS, DRILL_FAILED, "The function %s, which rotates %s, %s", need->name,
                need->secret,
                task->probe.code == ERR_ACCESS_DENIED
                    ? "is not configured in this region, or may not be called. Provide it, or map "
                      "the functions with --map-function."
                    : "does not answer a dry run from this region.");
    }
    return probe_next(task);
}

static enum errc database_probed(struct task *task) {
    struct drill_scan *scan = scan_of(task);
    struct needs *needs = &scan->needs[DATABASES];
    const struct need *need = &needs->items[needs->n_tried++];
    const enum errc code = task->probe.code;

    if (code != OK) {
        PROBLEM(scan, DATABASES, code == ERR_OUTCOME_UNKNOWN ? DRILL_UNKNOWN : DRILL_FAILED,
                "The probe of the database of %s has failed: %s", need->secret,
                scan->probe.err.code != OK ? scan->probe.err.message : errc_sentence(code));
    }
    return probe_next(task);
}

static enum errc probe_next(struct task *task) {
    struct drill_scan *scan = scan_of(task);
    const struct needs *functions = &scan->needs[FUNCTIONS], *databases = &scan->needs[DATABASES];
    const char *account = scan->config->account;

    if (has_time(scan) && functions->n_tried < functions->n) {
        return task_probe(task, account, functions->items[functions->n_tried].name,
                          function_probed);
    }
    if (has_time(scan) && databases->n_tried < databases->n) {
        scan->probe =
            (struct database_probe){.server = databases->items[databases->n_tried].server};
        return task_probe_database(task, account, &scan->probe, database_probed);
    }
    for (enum kind kind = KEYS; kind < KINDS; kind++) {
        summarize(scan, kind);
    }
    return task->arena->failed ? ERR_NO_MEMORY : scan->then(task);
}

static enum errc scan_turn(struct task *task) {
    struct drill_scan *scan = scan_of(task);
    char after[LIMIT_NAME + 1];

    memcpy(after, scan->after, sizeof(after));
    scan->in_turn = 0;
    enum errc code = view_each_prefixed(task->view, scan->config->account, scan->config->prefix,
                                        after, visit_secret, scan);
    code = code == OK ? scan->code : code;
    if (code != OK || task->arena->failed) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    scan->is_complete = scan->in_turn < TURN_SECRETS;
    return !scan->is_complete && has_time(scan) ? task_pause(task, 0, scan_turn) : probe_next(task);
}

enum errc drill_check_secrets(struct task *task, task_fn *then) {
    struct drill *drill = task->work;
    struct drill_scan *scan = drill->scan = arena_alloc(task->arena, sizeof(*scan));

    if (scan == NULL) {
        return ERR_NO_MEMORY;
    }
    memset(scan, 0, sizeof(*scan));
    scan->task = task;
    scan->config = drill->survey.newest->config;
    scan->until_ms = world_mono_ms(task->service->world) + BUDGET_MS;
    scan->then = then;
    return scan_turn(task);
}

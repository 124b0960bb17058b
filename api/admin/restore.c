/* Restores secrets from a backup, and imports secrets from other systems (api/restore/).
 *
 * `document` holds PastSecrets of one account in base64, and the answer has a row for each secret.
 * Both operations are idempotent, so a caller can repeat a request whose answer was lost. */
#include "api/admin/restore_route.h"
#include "api/audit_shape.h"
#include "api/restore/import_plan.h"
#include "api/restore/restore_plan.h"
#include "api/service_event.h"
#include "crypto/digest.h"
#include "model/secret_id.h"
#include "replication/wire.h"
#include "storage/vault.h"

#include <stdio.h>
#include <string.h>

/* The number of secrets that are processed before the task yields to other requests. */
enum { TURN = 16 };

/* With `force`, a restored secret's replicas overwrite same-named secrets in other regions. */
#define IMPORT_IN(X) IN_ACCOUNT(X) IN_DOCUMENT(X) IN_HOW(X, F_NONE) IN_FORCE(X)
#define IN(X)        IMPORT_IN(X) IN_ROUTE(X)
OP_IN(IN)
OP_IN_SUBSET(import, IMPORT_IN)

struct work {
    struct wire_memory memory;
    Redoubt__PastSecrets *past; /* owned, in `memory` */
    struct view *view;          /* owned; kept across yields, so that all secrets see one state */
    struct restore_commands commands;
    size_t starts[RESTORE_ROWS + 1]; /* row i's commands are in [starts[i], starts[i + 1]) */
    bool has_made_key;
};

static void work_fini(void *arg) {
    struct work *work = arg;

    redoubt__past_secrets__free_unpacked(work->past, &work->memory.allocator);
    restore_commands_fini(&work->commands);
    view_free(work->view);
}

static bool is_import(const struct task *task) {
    return task->context->op == &op_admin_import_secrets;
}

/* --- The document --- */

static bool text_is(const char *text, size_t max) {
    return text != NULL && text[0] != '\0' && strlen(text) <= max;
}

static bool versions_are_valid(const Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (!text_is(secret->versions[i]->id, LIMIT_TOKEN) ||
            secret->versions[i]->n_stages > LIMIT_STAGES_MOST) {
            return false;
        }
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (secret->tags[i]->key == NULL) {
            return false;
        }
    }
    return secret->n_versions <= LIMIT_VERSIONS;
}

/* Validates only the fields that are needed to build the commands. The state machine validates the
 * commands themselves. */
static bool is_valid(const struct task *task, const Redoubt__PastSecret *past) {
    const struct in *in = task->in;
    const Redoubt__Secret *secret = past->secret;

    if (past->account == NULL || strcmp(past->account, in->account) != 0 || secret == NULL ||
        !text_is(secret->name, LIMIT_NAME) || !versions_are_valid(secret) ||
        (secret->replica_of != NULL && secret->replica_of->region == NULL)) {
        return false;
    }
    for (size_t i = 0; i < past->n_values; i++) {
        if (past->values[i]->version_id == NULL ||
            past->values[i]->plaintext.len > LIMIT_VALUE_MOST) {
            return false;
        }
    }
    for (size_t i = 0; i < past->n_links; i++) {
        if (past->links[i]->region == NULL) {
            return false;
        }
    }
    /* Only an imported secret may lack the random suffix that ends an ARN. */
    return secret->suffix == NULL || secret->suffix[0] == '\0'
               ? is_import(task)
               : strlen(secret->suffix) == LIMIT_ARN_SUFFIX;
}

static bool read_document(const struct task *task, struct work *work) {
    const struct in *in = task->in;
    const size_t len = strlen(in->document);
    uint8_t *bytes = wipe_malloc(len + 1);
    size_t n = 0;

    wire_memory_init(&work->memory, LIMIT_PEER_DECODE);
    if (bytes != NULL && base64_decode(in->document, len, bytes, &n)) {
        work->past = redoubt__past_secrets__unpack(&work->memory.allocator, n, bytes);
    }
    wipe_free(bytes);
    bool is_good = work->past != NULL && work->past->n_secrets <= RESTORE_ROWS;
    for (size_t i = 0; is_good && i < work->past->n_secrets; i++) {
        is_good = is_valid(task, work->past->secrets[i]);
    }
    return is_good;
}

/* --- The outcome --- */

static void write_arn(const struct task *task, const struct restore_row *row, char out[ARN_MAX]) {
    secret_arn(out, ARN_MAX, task->service->region, row->account, row->name, row->suffix);
}

/* Appends a member with the versions that secret i's commands have written, if there are any. */
static void write_versions(struct buf *out, const struct work *work, size_t i) {
    size_t n = 0;

    for (size_t k = 0; k < work->commands.n_versions; k++) {
        const struct restore_version *version = &work->commands.versions[k];

        if (version->command >= work->starts[i] && version->command < work->starts[i + 1] &&
            work->commands.items[version->command]->result->code == OK) {
            audit_member_write(out, n++ == 0 ? ",\"versionIds\":[" : ",", version->id);
        }
    }
    buf_append_str(out, n > 0 ? "]" : "");
}

/* Copies the first error of secret i's commands into its row, and audits any change. */
static void finish_row(struct task *task, size_t i) {
    const struct work *work = task->work;
    struct restore_row *row = &((struct restore_page *)task->out)->rows[i];
    const enum restore_outcome planned = row->outcome;
    bool has_changed = false;
    char arn[ARN_MAX];

    write_arn(task, row, arn);
    for (size_t k = work->starts[i]; k < work->starts[i + 1]; k++) {
        const Redoubt__Result *result = work->commands.items[k]->result;
        struct rotation_event event = {
            .account = row->account, .arn = arn, .time_ms = task->context->now_ms};

        if (result->ended_rotation != NULL) {
            rotation_event_end(result->ended_rotation, &event);
            service_event_rotation(&task->record.events, task->service, &event);
        }
        has_changed = has_changed || result->code == OK;
        if (result->code != OK && row->outcome != RESTORE_REFUSED) {
            row->outcome = RESTORE_REFUSED;
            (void)snprintf(row->note, sizeof(row->note), "%s", admin_refusal_text(result));
        }
    }
    if (has_changed && planned != RESTORE_UNCHANGED) {
        buf_printf(&task->record.results, "{\"arn\":\"%s\",\"outcome\":\"%s\"", arn,
                   restore_outcome_name(planned));
        write_versions(&task->record.results, work, i);
        buf_append_str(&task->record.results, "}\n");
    }
}

/* The other secrets of the request are not affected. */
static void refuse_unstorable(struct task *task, const char *name, const char *reason) {
    struct restore_page *page = task->out;

    for (size_t i = 0; i < page->n; i++) {
        struct restore_row *row = &page->rows[i];

        if (row->outcome != RESTORE_REFUSED && strcmp(row->name, name) == 0) {
            row->outcome = RESTORE_REFUSED;
            (void)snprintf(row->note, sizeof(row->note), "%s", reason);
        }
    }
}

static enum errc finish(struct task *task) {
    const struct work *work = task->work;
    const struct restore_page *page = task->out;

    for (size_t i = 0; i < work->commands.n; i++) {
        const enum errc code = work->commands.items[i]->code;

        if (code != OK) {
            return task->is_committed       ? ERR_OUTCOME_UNKNOWN
                   : code == ERR_NOT_LEADER ? ERR_UNAVAILABLE
                                            : code;
        }
    }
    for (size_t i = 0; i < page->n; i++) {
        finish_row(task, i);
    }
    task->on_unstorable = refuse_unstorable;
    task->record.parameters = NULL;
    task->record.is_skipped = task->record.results.len == 0;
    return OK;
}

/* Adds the affected secrets to the audit record before proposing the commands, so that the record
 * names them even if the outcome is never known. */
static enum errc propose(struct task *task) {
    const struct in *in = task->in;
    const struct restore_page *page = task->out;
    struct work *work = task->work;
    const char *comma = "";
    char arn[ARN_MAX];
    struct buf list;

    view_free(work->view);
    work->view = NULL;
    buf_init(&list, ADMIN_ANSWER_MAX);
    buf_append_str(&list, "{\"secretIdList\":[");
    for (size_t i = 0; i < page->n; i++) {
        if (work->starts[i + 1] > work->starts[i]) {
            write_arn(task, &page->rows[i], arn);
            buf_printf(&list, "%s\"%s\"", comma, arn);
            comma = ",";
        }
    }
    buf_append_str(&list, "]}");
    task->record.account = work->commands.n > 0 ? in->account : NULL;
    task->record.parameters = task_keep_text(task, &list);
    return task->record.parameters != NULL
               ? task_submit_all(task, work->commands.items, work->commands.n, finish)
               : ERR_NO_MEMORY;
}

/* --- The plan --- */

static task_fn begin_plan;

/* The first secret of an account needs the account's default KMS key. */
static enum errc create_key(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task->work;
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    enum errc code = work->has_made_key
                         ? ERR_INTERNAL_SERVICE
                         : vault_new_key(task->service->keyring, task->service->world, in->account,
                                         &create.key, task->err);

    if (code != OK) {
        return code;
    }
    work->has_made_key = true;
    create.account = op_lend(in->account);
    create.alias = op_lend(VAULT_DEFAULT_ALIAS);
    code = task_propose(task, COMMAND_KEY_CREATE, &create.base, begin_plan);
    redoubt__key__free_unpacked(create.key, NULL);
    return code;
}

static enum errc plan_turn(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct restore_page *page = task->out;
    struct work *work = task->work;
    struct lockout_checker lockouts = {.region = service->region,
                                       .principals.credentials = service->credentials};
    const struct restore_context context = {
        .view = work->view,
        .keyring = service->keyring,
        .region = service->region,
        .quotas = task->context->quotas,
        .world = service->world,
        .regions = service->regions,
        .lockouts = &lockouts,
        .now_ms = task->context->now_ms,
        .is_dry_run = admin_how_has(in->how, "dry-run"),
        .takes_namesake = admin_how_has(in->how, "namesakes"),
        .forces_links = in->force.value,
        .is_test_double = service->test != NULL,
    };
    enum errc code = OK;

    for (int i = 0; code == OK && i < TURN && page->n < work->past->n_secrets; i++) {
        const size_t at = page->n++;

        code = (is_import(task) ? import_plan : restore_plan)(
            &context, work->past->secrets[at], &work->commands, &page->rows[at], task->err);
        if (code == OK) { /* "unchanged" must not rest on a change that a failover can lose */
            code = task_depend_on(task, work->view, in->account, page->rows[at].name);
        }
        work->starts[at + 1] = work->commands.n;
    }
    lockout_checker_fini(&lockouts);
    if (code != OK) {
        return code == ERR_RESOURCE_NOT_FOUND ? create_key(task) : code;
    }
    return page->n == work->past->n_secrets ? propose(task) : task_pause(task, 0, plan_turn);
}

static enum errc begin_plan(struct task *task) {
    struct work *work = task->work;

    restore_commands_fini(&work->commands);
    view_free(work->view);
    ((struct restore_page *)task->out)->n = 0;
    work->view = view_new(task->service->engine);
    return work->view != NULL ? plan_turn(task) : ERR_NO_MEMORY;
}

static enum errc restore_secrets(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task_work_new(task, sizeof(*work), work_fini);

    if (work == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!account_is_valid(in->account) || !read_document(task, work)) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must hold secrets of the account, as `redoubt backup "
                       "restore-secret` and `redoubt import` send them.");
    }
    const unsigned level = command_kind_find(COMMAND_SECRET_IMPORT)->level;
    const enum errc code = is_import(task) ? task_require_level(task, level, "An import") : OK;
    return code == OK ? begin_plan(task) : code;
}

static enum errc check_how(struct task *task) {
    const struct in *in = task->in;

    task->record.is_skipped = admin_how_has(in->how, "dry-run");
    return admin_check_how(task, in->how, "dry-run namesakes");
}

/* A primary of an earlier release takes no request from a peer. This region then answers itself,
 * and tells the caller where to run the command. */
static enum errc route_secrets(struct task *task) {
    char region[LIMIT_REGION_NAME + 1];
    unsigned level = 0;

    return peer_regions_find_below(task->service->regions, LEVEL_OF_UNDO, region, &level)
               ? restore_secrets(task)
               : restore_route(task, restore_secrets);
}

static enum errc check_restore(struct task *task) {
    const enum errc code = restore_admit(task);

    return code == OK ? check_how(task) : code;
}

const struct op op_admin_restore_backup_secrets = {
    ADMIN_OP(WRITE, "RestoreBackupSecrets", "POST /v1/backup/secrets", FOR_SOCKET | VIA_PEER),
    .summary = "Restore secrets to the state that they had in a backup",
    .in = &in_shape,
    .admin.report = &restore_page_json,
    .admin.check = check_restore,
    .admin.run = route_secrets,
};

const struct op op_admin_import_secrets = {
    ADMIN_OP(WRITE, "ImportSecrets", "POST /v1/secrets/import", FOR_SOCKET),
    .summary = "Import secrets from another system. If `how` is `namesakes`, existing secrets of "
               "the same name are replaced",
    .in = &import_shape,
    .admin.report = &restore_page_json,
    .admin.check = check_how,
    .admin.run = restore_secrets,
};

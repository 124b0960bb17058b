/* Manages accounts, users, roles and policies, with the rights of every account's root user.
 *
 * Only the home region changes identities, so the pipeline forwards changes to that region. Before
 * it deletes an account, the home region asks every other region whether the account has
 * secrets. */
#include "api/access/lineage.h"
#include "api/access/session_keys.h"
#include "api/admin/admin.h"
#include "api/audit_shape.h"
#include "api/iam/apply/identity_export.h"
#include "api/iam/apply/identity_plan.h"
#include "api/iam/apply/identity_steps.h"
#include "api/iam/iam_shapes.h"
#include "api/identity_home.h"
#include "base/log.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "storage/directory.h"

#include <stdio.h>
#include <string.h>

enum {
    ANSWER_END = 64,     /* bytes reserved for the JSON that follows the list of changes */
    EVENT_CHANGES = 200, /* the maximum number of changes in one audit event */
    /* The timeout for asking a region about an account's secrets. It is below LIMIT_PEER_CALL_MS,
     * so that a region that forwarded the change gets the error before its own call times out. */
    SECRETS_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS,
};

#define APPLY_IN(X) IN_DOCUMENT(X) IN_HOW(X, F_NONE)
#define CALL_IN(X)  IN_HOW(X, F_NONE) IN_ACCOUNT(X) IN_DOCUMENT(X)
#define EXPORT_IN(X)                                                                               \
    IN_ACCOUNT(X)                                                                                  \
    IN_SECRET(X, F_NONE) IN_AFTER(X) OP_PLAIN(X, BOOL, roles_anywhere, "roles_anywhere")
#define IN(X) APPLY_IN(X) EXPORT_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(apply, APPLY_IN)
OP_IN_SUBSET(call, CALL_IN)
OP_IN_SUBSET(export, EXPORT_IN)
OP_IN_SUBSET(accounts, IN_DOCUMENT)

/* CHANGES_OUT and DOCUMENT_OUT only serve the documentation: the tasks write that JSON by hand. */
#define CHANGES_OUT(X) OUT_LIST(X, changes, op_nothing_shape) OUT_MEMBER(X, BOOL, done)
#define DOCUMENT_OUT(X)                                                                            \
    OP_OF(X, STRUCT, document, "document", op_nothing_shape) OUT_MEMBER(X, STR, next)
#define ACCOUNT_OUT(X) OUT_MEMBER(X, STR, account)
#define OUT(X)         CHANGES_OUT(X) DOCUMENT_OUT(X) ACCOUNT_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(changes, CHANGES_OUT)
OP_OUT_SUBSET(document, DOCUMENT_OUT)
OP_OUT_SUBSET(account, ACCOUNT_OUT)

static struct identity_ground ground_of(const struct task *task) {
    const struct op_context *context = task->context;

    return (struct identity_ground){.view = context->view,
                                    .world = context->world,
                                    .keyring = context->keyring,
                                    .quotas = context->quotas,
                                    .region = context->region,
                                    .regions = context->regions,
                                    .now_ms = context->now_ms};
}

/* Checks that this region is still the home region, which can change while a request is in flight.
 */
static enum errc check_home(struct task *task) {
    struct identity_home home;
    const enum errc code = identity_home_find(task->service, &home);

    if (code != OK || home.region[0] == '\0') {
        return code;
    }
    return home.is_moved ? identity_home_is_moving(&home, task->err)
                         : err_set(task->err, ERR_INVALID_PARAMETER,
                                   "Identities are managed in the home region %s. Run the command "
                                   "on one of its nodes.",
                                   home.region);
}

/* IAM reports a change to an AWS managed policy as "access denied". An administrator has every
 * permission, so report the refusal as an invalid parameter instead. */
static enum errc refusal_of(struct task *task, enum errc code) {
    if (code == ERR_ACCESS_DENIED || code == ERR_INVALID_REQUEST) {
        return task->err->code = ERR_INVALID_PARAMETER;
    }
    return code;
}

static bool can_end_sessions(struct task *task) {
    return task_status(task)->level >= LEVEL_OF_SIGN_OUTS;
}

/* Unlike IAM's API, an administrator's deactivation or deletion of an access key ends its sessions.
 * They end first, because an interrupted request could not be repeated once the key is gone. */
static enum errc end_sessions_of_keys(struct task *task, char *const *names, size_t n,
                                      task_fn *then) {
    const Redoubt__SignOutsMerge *merge = NULL;
    const enum errc code =
        can_end_sessions(task) ? lineage_end_keys(task->context, names, n, &merge) : OK;

    if (code != OK) {
        return code;
    }
    return merge != NULL ? task_propose(task, COMMAND_SIGN_OUTS_MERGE, &merge->base, then)
                         : then(task);
}

/* --- ApplyIdentities --- */

struct plan {
    Redoubt__DirectoryChange *change;   /* NULL if nothing differs */
    const char *removed;                /* the accounts to be deleted, one on each line */
    char region[LIMIT_REGION_NAME + 1]; /* the last region that was asked for their secrets */
};

static enum errc record_changes(struct task *task) {
    const struct plan *plan = task->work;
    struct buf *results = &task->record.results;
    AUTO(json_text_release) json_t *answer = NULL;

    LOG_INFO("admin.identities", F_U64("entries", plan->change->n_puts + plan->change->n_deletes));
    if (json_text_parse(task->body->data, task->body->len, &answer, NULL) != OK) {
        return OK;
    }
    const json_t *changes = json_object_get(answer, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        buf_append_str(results, i % EVENT_CHANGES == 0 ? "{\"changes\":[" : ",");
        (void)json_text_write(results, json_array_get(changes, i), JSON_COMPACT);
        if ((i + 1) % EVENT_CHANGES == 0 || i + 1 == json_array_size(changes)) {
            buf_append_str(results, "]}\n");
        }
    }
    return OK;
}

static enum errc propose_plan(struct task *task) {
    const struct plan *plan = task->work;

    return task_propose(task, COMMAND_DIRECTORY_CHANGE, &plan->change->base, record_changes);
}

static task_fn region_answered;

/* Asks the next peer whether the accounts to be deleted have secrets. After the last peer, proposes
 * the change. */
static enum errc continue_plan(struct task *task) {
    struct plan *plan = task->work;
    char next[LIMIT_REGION_NAME + 1] = "";
    const struct task_call spec = {.region = next,
                                   .op = &op_admin_find_account_secrets,
                                   .in = &(struct in){.document = plan->removed},
                                   .timeout_ms = SECRETS_MS};

    if (plan->change != NULL && plan->removed[0] != '\0' && task->service->identity_home != NULL) {
        peer_regions_next(task->service->regions, plan->region, next);
    }
    if (next[0] != '\0') {
        memcpy(plan->region, next, sizeof(next));
        return task_call(task, &spec, region_answered);
    }
    return task->record.is_skipped ? OK
                                   : end_sessions_of_keys(task, plan->change->deletes,
                                                          plan->change->n_deletes, propose_plan);
}

static enum errc region_answered(struct task *task) {
    const struct peer_call *call = task->call;
    char account[LIMIT_ACCOUNT + 1];

    if (call->code != OK || call->status != 200 ||
        !admin_text_read(&call->response, "account", account, sizeof(account))) {
        return err_set(task->err, ERR_UNAVAILABLE,
                       "Cannot delete an account, because the region %s did not report whether the "
                       "account has secrets. Try again when that region answers.",
                       call->region);
    }
    return account[0] == '\0' ? continue_plan(task)
                              : err_set(task->err, ERR_INVALID_REQUEST,
                                        "accounts.%s: Cannot delete an account that has secrets. "
                                        "There are some in the region %s.",
                                        account, call->region);
}

static enum errc make_plan(struct task *task, struct plan *plan) {
    const struct in *in = task->in;
    const struct identity_ground ground = ground_of(task);
    const unsigned how = (admin_how_has(in->how, "prune") ? IDENTITY_PRUNE : 0U) |
                         (admin_how_has(in->how, "exact") ? IDENTITY_PRUNE | IDENTITY_PART : 0U) |
                         (admin_how_has(in->how, "new") ? IDENTITY_NEW : 0U);
    struct pending_changes *pending = pending_changes_new();
    enum errc code = pending != NULL ? check_home(task) : ERR_NO_MEMORY;
    struct buf removed;

    buf_init(&removed, LIMIT_IDENTITY_DOCUMENT);
    if (code == OK) {
        code = identity_plan(&ground, in->document, strlen(in->document), how, pending, task->body,
                             &removed, task->err);
    }
    if (code == OK && task->body->len > ADMIN_ANSWER_MAX - ANSWER_END) {
        code = err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "The list of changes is too long for one answer.");
    }
    plan->removed = task_keep_text(task, &removed);
    if (code == OK &&
        (plan->removed == NULL || task->body->failed ||
         pending_changes_command(pending, ground.now_ms, task->arena, &plan->change) != OK)) {
        code = ERR_NO_MEMORY;
    }
    pending_changes_free(pending);
    return code;
}

static enum errc apply_identities(struct task *task) {
    const bool is_dry_run = admin_how_has(((const struct in *)task->in)->how, "dry-run");
    struct plan *plan = task_work_new(task, sizeof(*plan), NULL);

    if (plan == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_append_str(task->body, "{\"changes\":");
    const enum errc code = make_plan(task, plan);
    buf_printf(task->body, ",\"done\":%s}", is_dry_run ? "false" : "true");
    task->record.is_skipped = is_dry_run || (code == OK && plan->change == NULL);
    return code == OK ? continue_plan(task) : refusal_of(task, code);
}

static enum errc check_apply(struct task *task) {
    return admin_check_how(task, ((const struct in *)task->in)->how, "dry-run prune exact new");
}

const struct op op_admin_apply_identities = {
    ADMIN_OP(WRITE, "ApplyIdentities", "POST /v1/identities/apply", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "Create and change accounts, users, roles and policies until they match a document "
               "([access.md](access.md))",
    .in = &apply_shape,
    .out = &changes_shape,
    .equals_root = true,
    .admin.site = RUNS_AT_HOME,
    .admin.needs_audit_sink = true,
    .admin.check = check_apply,
    .admin.run = apply_identities,
};

/* A region that does not share identities reports nothing: its accounts are unrelated to the
 * caller's, even if they have the same numbers. */
static enum errc find_account_secrets(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    const char *at = task->service->identity_home != NULL ? in->document : "";
    char account[LIMIT_ACCOUNT + 1];
    enum errc code = OK;
    uint64_t n = 0;

    while (*at != '\0' && n == 0 && code == OK) {
        const size_t len = strcspn(at, "\n");

        (void)snprintf(account, sizeof(account), "%.*s", (int)len, at);
        code =
            account_is_valid(account) ? view_secret_count(task->view, account, &n) : ERR_MALFORMED;
        at += len + (at[len] == '\n' ? 1 : 0);
    }
    out->account = n > 0 ? arena_strdup(task->arena, account) : "";
    return code;
}

const struct op op_admin_find_account_secrets = {
    ADMIN_OP(READ, "FindAccountSecrets", "POST /v1/identities/secrets", VIA_PEER),
    .summary = "Name the first of the accounts in `document` that has secrets in this region",
    .in = &accounts_shape,
    .out = &account_shape,
    .admin.site = RUNS_HERE,
    .admin.run = find_account_secrets,
};

/* --- ExportIdentities --- */

static enum errc export_identities(struct task *task) {
    const struct in *in = task->in;
    const struct identity_choice choice = {.account = admin_text_or_null(in->account),
                                           .entry = admin_text_or_null(in->secret),
                                           .after = in->after,
                                           .has_anywhere = in->roles_anywhere.value};

    return identity_export(task->view, &choice, task->body);
}

const struct op op_admin_export_identities = {
    ADMIN_OP(READ, "ExportIdentities", "POST /v1/identities/export", FOR_ADMINISTRATORS),
    .summary = "Print accounts, users, roles and policies as a document for ApplyIdentities, a "
               "page at a time",
    .in = &export_shape,
    .out = &document_shape,
    .admin.run = export_identities,
};

/* --- ChangeIdentities --- */

struct iam_call {
    const struct op *op;
    struct iam_request in;
    struct iam_reply out;
    struct caller root;
    struct op_context context;
    struct op_command command;
    bool has_ended_sessions;
};

/* Sets the account and the user of `call` to the owner of the access key `call->in.key_id`. */
static enum errc find_owner(struct task *task, struct iam_call *call) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    const enum errc code = directory_name(&name, DIRECTORY_ACCESS_KEY, "", call->in.key_id)
                               ? view_directory_entry(task->view, name.text, &entry)
                               : OK;

    if (code != OK || entry == NULL) {
        return code != OK ? code
                          : err_set(task->err, ERR_NO_SUCH_ENTITY,
                                    "The Access Key with id %s cannot be found.", call->in.key_id);
    }
    if (!op_keep(task->arena, entry)) {
        return ERR_NO_MEMORY;
    }
    call->root.account = entry->access_key->account;
    call->in.user = entry->access_key->user != NULL ? entry->access_key->user : call->in.user;
    return OK;
}

/* Only a node of `redoubt dev --test` lets the caller of CreateAccessKey choose the key, because
 * tests must know the keys of seeded users. Other nodes ignore these members. */
static enum errc take_seeded_key(struct task *task, struct iam_call *call) {
    const char *document = ((const struct in *)task->in)->document;
    AUTO(json_text_release) json_t *request = json_guard_load(document, strlen(document), 0, NULL);
    const char *id = json_string_value(json_object_get(request, "AccessKeyId"));
    const char *text = json_string_value(json_object_get(request, "SecretAccessKey"));

    if (id == NULL || text == NULL || text[0] == '\0') {
        return OK;
    }
    struct secret *secret = op_new_secret(task->arena, strlen(text));
    call->in.key_id = arena_strdup(task->arena, id);
    if (secret == NULL || call->in.key_id == NULL) {
        return ERR_NO_MEMORY;
    }
    memcpy(secret->data, text, secret->len);
    call->in.seeded_secret = secret;
    return OK;
}

/* Decodes the embedded IAM request, and has it audited as if it had been sent to the IAM API. */
static enum errc read_call(struct task *task, struct iam_call *call) {
    const struct in *in = task->in;
    struct buf parameters;

    call->op = op_find(AWS_IAM, in->how);
    if (call->op == NULL || call->op->in->size != sizeof(call->in)) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"how\" must be the name of an operation of IAM.");
    }
    task->record.as = call->op;
    task->record.is_skipped = call->op->class == OP_READ;
    call->root = (struct caller){.kind = CALLER_ROOT, .account = in->account, .arn = ""};
    enum errc code = shape_decode(call->op->in, (const uint8_t *)in->document, strlen(in->document),
                                  task->context->quotas, task->arena, &call->in, task->err);
    if (code == OK && in->account[0] == '\0' && call->in.key_id != NULL) {
        code = find_owner(task, call);
    }
    if (code == OK && task->service->test != NULL && strcmp(in->how, "CreateAccessKey") == 0) {
        code = take_seeded_key(task, call);
    }
    if (code == OK && !account_is_valid(call->root.account)) {
        code = err_set(task->err, ERR_MALFORMED, "\"account\" must have twelve digits.");
    }
    if (code != OK) {
        return code;
    }
    task->record.account = call->root.user_id = call->root.account;
    buf_init(&parameters, LIMIT_AUDIT_EVENTS);
    audit_shape_write(&parameters, call->op->in, &call->in);
    task->record.parameters = task_keep_text(task, &parameters);
    return task->record.parameters != NULL ? OK : ERR_NO_MEMORY;
}

static bool note_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    *(bool *)arg = true;
    return false;
}

/* An account exists if it has a name, an identity, a secret, or a key in the credentials file.
 * Without this check, a mistyped number would create a new account with a working access key. */
static enum errc check_account(struct task *task, const char *account) {
    static const enum directory_kind kinds[] = {DIRECTORY_USER, DIRECTORY_ROLE, DIRECTORY_POLICY};
    const struct credentials *file = task->service->credentials;
    bool exists = file != NULL && credentials_have_account(file, account);
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    uint64_t secrets = 0;
    enum errc code = OK;

    if (!exists && directory_name(&name, DIRECTORY_ACCOUNT, "", account)) {
        code = view_directory_entry(task->view, name.text, &entry);
        exists = entry != NULL;
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds) && code == OK && !exists; i++) {
        CHECK(directory_prefix(&name, kinds[i], account));
        code = view_each_directory_entry(task->view, name.text, "", note_entry, &exists);
    }
    if (code == OK && !exists) {
        code = view_secret_count(task->view, account, &secrets);
    }
    if (code != OK || exists || secrets > 0) {
        return code;
    }
    (void)err_set(task->err, ERR_NO_SUCH_ENTITY, "There is no account %s.", account);
    return err_advise(task->err, ADVICE_NO_ACCOUNT, task->service->region, "account create %s",
                      account);
}

static enum errc reply_call(struct task *task) {
    const struct iam_call *call = task->work;

    if (call->op->out == NULL) {
        buf_append_str(task->body, call->has_ended_sessions ? "{\"sessions_ended\":true}" : "{}");
        return OK;
    }
    audit_shape_write(&task->record.results, call->op->out, &call->out);
    buf_append_u8(&task->record.results, '\n');
    shape_encode(call->op->out, &call->out, task->body);
    return OK;
}

static enum errc call_committed(struct task *task) {
    struct iam_call *call = task->work;
    const enum errc code = call->op->reply != NULL ? call->op->reply(&call->context, &call->in,
                                                                     task->result, &call->out)
                                                   : OK;

    LOG_INFO("admin.identities", F_STR("operation", call->op->name),
             F_STR("account", call->root.account));
    return code == OK ? reply_call(task) : code;
}

static enum errc propose_call(struct task *task) {
    const struct iam_call *call = task->work;

    return task_propose(task, call->command.type, call->command.message, call_committed);
}

static bool withdraws_key(const struct iam_call *call) {
    return strcmp(call->op->name, "DeleteAccessKey") == 0 ||
           (strcmp(call->op->name, "UpdateAccessKey") == 0 &&
            strcmp(call->in.status, "Inactive") == 0);
}

static enum errc withdraw_key(struct task *task, struct iam_call *call) {
    struct directory_name name;

    CHECK(directory_name(&name, DIRECTORY_ACCESS_KEY, "", call->in.key_id)); /* the key exists */
    call->has_ended_sessions = can_end_sessions(task);
    return end_sessions_of_keys(task, (char *[]){name.text}, 1, propose_call);
}

static enum errc change_identities(struct task *task) {
    const struct identity_ground ground = ground_of(task);
    struct iam_call *call = task_work_new(task, sizeof(*call), NULL);
    enum errc code = call != NULL ? read_call(task, call) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    call->context = identity_context(&ground, &call->root, task->arena, task->err);
    call->context.op = call->op;
    if (call->op->class == OP_READ) {
        code = call->op->read(&call->context, &call->in, &call->out);
        return code == OK ? reply_call(task) : code;
    }
    /* UpdateAccessKey can deactivate a key in any region. Its command refuses all else there. */
    code = strcmp(call->op->name, "UpdateAccessKey") != 0 ? check_home(task) : OK;
    code = code == OK ? check_account(task, call->root.account) : code;
    code = code == OK ? call->op->prepare(&call->context, &call->in, &call->command) : code;
    call->context.made = call->command.made;
    call->context.view = NULL; /* the view is invalid once this function returns */
    if (code != OK) {
        return refusal_of(task, code);
    }
    return withdraws_key(call) ? withdraw_key(task, call) : propose_call(task);
}

static enum errc choose_region(struct task *task) {
    const struct op *op = op_find(AWS_IAM, ((const struct in *)task->in)->how);

    if (op == NULL || op->class == OP_READ) {
        task->site = RUNS_AT_LEADER;
    }
    return OK;
}

const struct op op_admin_change_identities = {
    ADMIN_OP(WRITE, "ChangeIdentities", "POST /v1/identities/call", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "Call the IAM operation named in `how` as the root of any account. `document` holds "
               "the IAM request, and the IAM reply is returned. Deactivating or deleting an access "
               "key also ends its sessions, and the reply then has `sessions_ended`",
    .in = &call_shape,
    .out = &op_nothing_shape,
    .equals_root = true,
    .admin.site = RUNS_AT_HOME,
    .admin.needs_audit_sink = true,
    .admin.check = choose_region,
    .admin.run = change_identities,
};

/* --- EndSessions --- */

static enum errc sessions_ended(struct task *task) {
    LOG_INFO("admin.sessions_ended");
    return OK;
}

static enum errc end_sessions(struct task *task) {
    const struct op_context *context = task->context;
    const struct session_keys_maker maker = {.region = context->region,
                                             .identity_home = task->service->identity_home,
                                             .keyring = context->keyring,
                                             .world = context->world};
    struct proposal *proposal = NULL;
    enum errc code = check_home(task);

    code = code == OK ? session_keys_replace(&maker, task->view, context->now_ms, &proposal) : code;
    return code == OK ? task_submit(task, proposal, sessions_ended) : code;
}

const struct op op_admin_end_sessions = {
    ADMIN_OP(WRITE, "EndSessions", "POST /v1/identities/end-sessions",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "End all temporary credentials, in every region",
    .in = &op_nothing_shape,
    .admin.site = RUNS_AT_HOME,
    .admin.run = end_sessions,
};

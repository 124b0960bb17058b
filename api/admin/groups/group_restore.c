#include "api/admin/groups/group_restore.h"

#include "api/admin/kept_secrets.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "base/bytes.h"
#include "base/shell.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"
#include "storage/vault.h"

/* `document` is the conflict's secret with only its current version, and `value` is that version's
 * plaintext in hexadecimal. Both stay out of logs and audit records. */
#define IN(X)                                                                                      \
    IN_GROUP(X, F_REQ)                                                                             \
    IN_ACCOUNT(X)                                                                                  \
    IN_TEXT(X, name, F_REQ, LIMIT_NAME)                                                            \
    IN_DOCUMENT(X)                                                                                 \
    IN_TEXT(X, value, F_UNTOLD, LIMIT_HTTP_BODY)                                                   \
    IN_CALLER(X)
OP_IN(IN)

struct restoration {
    const char *group;
    const char *account;
    Redoubt__RegionalName *former_key; /* NULL if the value gets the key of its secret */
    Redoubt__Secret kept;
    struct secret *value;  /* wiped with the request */
    char token[UUID_TEXT]; /* the id of the new version */
    task_fn *then;
    uint64_t until_ms;
};

/* --- At the primary --- */

static enum errc record_restored(struct task *task) {
    const struct restoration *work = task->work;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), task->service->region, work->account, work->kept.name,
               work->kept.suffix);
    buf_printf(&task->record.results, "{\"arn\":\"%s\",\"versionId\":\"%s\"}\n", arn, work->token);
    return work->then(task);
}

/* The secret keeps its ARN, policy, tags and KMS key. Its rotation is not restored. */
static enum errc propose_import(struct task *task, Redoubt__SecretImport *import,
                                Redoubt__NewValue *value, const char *key) {
    const Redoubt__Secret *kept = &((const struct restoration *)task->work)->kept;
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Version version = REDOUBT__VERSION__INIT;
    Redoubt__Version *versions = &version;
    Redoubt__SecretImport command = *import;
    char *stage = op_lend(STAGE_CURRENT);

    version.id = value->version_id;
    version.stages = &stage;
    version.n_stages = 1;
    FIELD_SET(&version, created_ms, task->context->now_ms);
    FIELD_SET(&version, kind, value->kind);
    FIELD_SET(&version, revision, 1);
    secret.description = kept->description;
    secret.type = kept->type;
    secret.policy = kept->policy;
    secret.kms_key_id = op_lend(key);
    secret.tags = kept->tags;
    secret.n_tags = kept->n_tags;
    FIELD_SET(&secret, tags_were_set, kept->tags_were_set);
    FIELD_SET(&secret, created_ms, kept->created_ms);
    FIELD_SET(&secret, changed_ms, task->context->now_ms);
    secret.versions = &versions;
    secret.n_versions = 1;
    command.secret = &secret;
    command.values = &value;
    command.n_values = 1;
    return task_propose(task, COMMAND_SECRET_IMPORT, &command.base, record_restored);
}

static bool is_group_key(const struct task *task, const Redoubt__Group *group, const char *name) {
    AUTO(key_release) Redoubt__Key *key = NULL;

    return view_common_key(task->view, group, name, task->service->region, &key) == OK &&
           key != NULL;
}

static bool is_in_every_member(const struct task *task, const Redoubt__Group *group,
                               const Redoubt__Grouped *grouped) {
    const char *name = NULL;
    size_t n = 0;

    while (n < group->config->n_members &&
           group_key_in(group->config, grouped, group->config->members[n]->region, &name)) {
        n++;
    }
    return n == group->config->n_members || is_group_key(task, group, grouped->key->name);
}

/* Returns the KMS key under which the conflict's value was written, or NULL if the value should get
 * the key of the secret `present`. That key may be weaker, because a caller can have changed it
 * since the failover. It is used anyway if `present` is a new secret of the same name and some
 * member lacks the original key, so that an administrator can still restore the value. */
static Redoubt__RegionalName *find_former_key(const struct task *task, const Redoubt__Group *group,
                                              const Redoubt__Secret *present) {
    const Redoubt__Secret *kept = &((const struct restoration *)task->work)->kept;

    if (kept->group == NULL) {
        return NULL;
    }
    if (kept->versions[0]->former_key != NULL) {
        return kept->versions[0]->former_key;
    }
    Redoubt__RegionalName *key = kept->group->key;
    const Redoubt__RegionalName *now =
        present != NULL && present->group != NULL ? present->group->key : NULL;
    const Redoubt__Grouped former = {.key = key};

    if (present == NULL || key == NULL ||
        (now != NULL && strcmp(now->name, key->name) == 0 &&
         strcmp(now->region, key->region) == 0)) {
        return NULL;
    }
    return strcmp(present->suffix, kept->suffix) == 0 || is_in_every_member(task, group, &former)
               ? key
               : NULL;
}

/* Finds the secret, which may be absent, and the KMS key for its new version. */
static enum errc find_destination(struct task *task, Redoubt__Secret **ret, const char **ret_key) {
    struct restoration *work = task->work;
    const char *here = task->service->region;
    Redoubt__Groups *groups = NULL;
    enum errc code = group_read_all(task, &groups);
    const Redoubt__Group *group = groups_find_secret(groups, work->account, work->kept.name);

    code = code == OK ? task_depend_on(task, task->view, work->account, work->kept.name) : code;
    code =
        code == OK ? view_secret_labelled(task->view, work->account, work->kept.name, ret) : code;
    if (code != OK || (*ret != NULL && !op_keep(task->arena, *ret))) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (group == NULL || group_role(group, here, *ret) != GROUP_PRIMARY) {
        return err_set(task->err, ERR_UNAVAILABLE,
                       "%s is not the primary of %s at the moment. Try again.", here,
                       work->kept.name);
    }
    *ret_key = *ret != NULL ? (*ret)->kms_key_id : NULL;
    work->former_key = find_former_key(task, group, *ret);
    if (work->former_key != NULL) {
        const Redoubt__Version marked = {.former_key = work->former_key};
        const Redoubt__Grouped former = grouped_under_former_key(work->kept.group, &marked);

        *ret_key = former.key != NULL ? former.key->name : NULL;
        if (is_group_key(task, group, *ret_key) ||
            group_key_in(group->config, &former, here, ret_key)) {
            return OK;
        }
    } else if (*ret != NULL || (work->kept.group != NULL
                                    ? group_key_in(group->config, work->kept.group, here, ret_key)
                                    : work->kept.kms_key_id == NULL)) {
        return OK;
    }
    return err_set(task->err, ERR_INVALID_REQUEST,
                   "The KMS key of %s has no known counterpart in %s. Map the keys with `redoubt "
                   "failover-group update %s --map-key`, or create the secret first.",
                   work->kept.name, here, SHELL(work->group));
}

static enum errc store_value(struct task *task) {
    struct restoration *work = task->work;
    const struct op_value plain = {work->value, work->kept.versions[0]->kind};
    struct op_context context = *task->context;
    Redoubt__Secret *present = NULL;
    Redoubt__NewValue *value = NULL;
    struct op_command command = {.message = NULL};
    const char *key = NULL, *key_id = NULL;
    char *token = work->token;
    enum errc code = find_destination(task, &present, &key);

    context.account = work->account;
    code = code == OK ? op_resolve_key(&context, key, &key_id, &command) : code;
    if (code != OK || key_id == NULL) { /* the account's default key has to be created first */
        return code != OK ? code : task_propose(task, command.type, command.message, store_value);
    }
    char *suffix = work->kept.suffix = present != NULL ? present->suffix : work->kept.suffix;
    const Redoubt__SecretRef *ref = op_ref(&context, work->kept.name, suffix);
    void *message =
        op_command_about(&context, present != NULL ? COMMAND_SECRET_PUT : COMMAND_SECRET_IMPORT,
                         work->kept.name, suffix, &command);

    world_uuid(task->service->world, token);
    token[UUID_VERSION_AT] = UUID_VERSION_RESTORED;
    code = ref != NULL && message != NULL ? op_seal_own(&context, ref, token, key_id, plain, &value)
                                          : ERR_NO_MEMORY;
    if (code != OK || present == NULL) {
        return code != OK ? code : propose_import(task, message, value, key);
    }
    value->former_key = task_status(task)->level >= LEVEL_OF_FORMER_KEYS ? work->former_key : NULL;
    ((Redoubt__SecretPut *)message)->value = value;
    return task_propose(task, command.type, command.message, record_restored);
}

static bool kept_is_readable(const Redoubt__Secret *kept) {
    return kept != NULL && text_is_within(kept->name, 1, LIMIT_NAME) && kept->suffix != NULL &&
           suffix_is_valid(kept->suffix) && kept->n_versions == 1 && kept->versions[0]->has_kind &&
           former_key_is_valid(kept->versions[0]->former_key) &&
           (kept->group == NULL || grouped_is_valid(kept->group));
}

static enum errc restore_for_peer(struct task *task) {
    const struct in *in = task->in;
    struct restoration *work = task_work_new(task, sizeof(*work), NULL);
    const Redoubt__Secret *kept =
        op_unpack(task->arena, &redoubt__secret__descriptor, in->document);
    const size_t len = strlen(in->value);
    struct secret *value = op_new_secret(task->arena, len / 2);

    if (work == NULL || value == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!kept_is_readable(kept) || strcmp(kept->name, in->name) != 0 ||
        !account_is_valid(in->account) || len == 0 ||
        !hex_decode(in->value, len, value->data, value->len)) {
        return err_set(task->err, ERR_MALFORMED, "The request does not hold a conflict's value.");
    }
    task->record.account = in->account;
    *work = (struct restoration){.group = in->group,
                                 .account = in->account,
                                 .kept = *kept,
                                 .value = value,
                                 .then = task_done};
    return store_value(task);
}

const struct op op_admin_restore_group_value = {
    ADMIN_OP(WRITE, "RestoreGroupValue", "POST /v1/groups/value", FOR_PEERS),
    .summary = "Store the value of a trusted peer's conflict as the current value of its secret",
    .in = &in_shape,
    .admin.check = group_admit_caller,
    .admin.run = restore_for_peer,
};

/* --- In the region that keeps the conflict --- */

/* Until this region has the new version, it counts the value as missing and refuses a discard. */
static enum errc await_value(struct task *task) {
    const struct restoration *work = task->work;
    AUTO(secret_release) Redoubt__Secret *present = NULL;

    return view_secret(task->view, work->account, work->kept.name, &present) == OK &&
                   !kept_value_is_in(work->kept.versions[0], present) &&
                   world_mono_ms(task->service->world) < work->until_ms
               ? task_pause(task, GROUP_POLL_MS, await_value)
               : work->then(task);
}

static enum errc primary_answered(struct task *task) {
    struct restoration *work = task->work;
    const enum errc code = group_call_outcome(task, task->call);

    work->until_ms = world_mono_ms(task->service->world) + GROUP_PATIENT_MS;
    return code == OK ? await_value(task) : code;
}

static enum errc send_value(struct task *task, const char *primary, const char *caller) {
    const struct restoration *work = task->work;
    char *hex = arena_alloc(task->arena, 2 * work->value->len + 1);
    const struct in in = {.group = work->group,
                          .account = work->account,
                          .name = work->kept.name,
                          .document = op_pack(task->arena, &work->kept.base),
                          .value = hex,
                          .caller = caller};

    if (hex == NULL || in.document == NULL) {
        return ERR_NO_MEMORY;
    }
    hex_encode(work->value->data, work->value->len, hex);
    return group_call_once(task, primary, &op_admin_restore_group_value, &in, primary_answered);
}

static enum errc decrypt_value(struct task *task, const Redoubt__Overwritten *conflict,
                               const Redoubt__Version *version, struct secret *ret) {
    const struct vault_place place = {.region = task->service->region,
                                      .account = conflict->account,
                                      .name = conflict->secret->name,
                                      .suffix = conflict->secret->suffix,
                                      .version_id = version->id};
    AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
    const enum errc code = view_overwritten_value(task->view, conflict->id, version->id, &sealed);

    if (code != OK || sealed == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    return vault_open(task->service->keyring, task->view, &place, sealed, ret, task->err);
}

enum errc group_restore(struct task *task, const Redoubt__Overwritten *conflict, const char *caller,
                        task_fn *then) {
    const Redoubt__Secret *secret = conflict->secret;
    const Redoubt__Version *version = secret_value_current(secret);
    struct restoration *work = task_work_new(task, sizeof(*work), NULL);
    struct secret *value = op_new_secret(task->arena, 0);
    Redoubt__Groups *groups = NULL;
    enum errc code = work != NULL && value != NULL ? group_read_all(task, &groups) : ERR_NO_MEMORY;
    const Redoubt__Group *group = groups_find_secret(groups, conflict->account, secret->name);

    if (code != OK) {
        return code;
    }
    if (version == NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The conflict of %s has no value to restore.%s", secret->name,
                       conflict->is_deletion ? " It is a deletion. To repeat it, call DeleteSecret."
                                             : "");
    }
    if (group == NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s no longer belongs to a failover group in %s. To restore the whole kept "
                       "secret, run `redoubt overwritten restore` with this id in that region.",
                       secret->name, task->service->region);
    }
    *work = (struct restoration){.group = group->config->name,
                                 .account = conflict->account,
                                 .kept = *secret,
                                 .value = value,
                                 .then = then};
    while (*work->kept.versions != version) {
        work->kept.versions++;
    }
    work->kept.n_versions = 1;
    if (secret->group != NULL) {
        FIELD_SET(secret->group, is_suspect, false);
    }
    code = decrypt_value(task, conflict, version, value);
    if (code != OK) {
        return code;
    }
    return strcmp(group->promised->region, task->service->region) == 0
               ? store_value(task)
               : send_value(task, group->promised->region, caller);
}

/* Returns the value that a conflict of a failover group keeps, so that a person can compare it with
 * the secret before restoring or discarding it.
 *
 * The caller must be able to restore the value and to read it afterwards. The operation therefore
 * equals root, and it also needs everything that GetSecretValue needs. */
#include "api/access/access_target.h"
#include "api/access/authorize.h"
#include "api/access/key_access.h"
#include "api/admin/kept_secrets.h"
#include "api/request_audit.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "state/commands/state.h"
#include "storage/vault.h"

#define IN(X) IN_ID(X, id, F_REQ)
OP_IN(IN)

#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, version_id)                                                                 \
    OUT_MEMBER(X, SECRET, secret_string) OUT_MEMBER(X, BLOB, secret_binary)
OP_OUT(OUT)

/* The secret belongs to context->account. */
static enum errc authorize_read(struct op_context *context, const Redoubt__Secret *secret) {
    const struct access_question question = {
        .action = "secretsmanager:GetSecretValue",
        .target = access_target_of_record(op_arn(context, secret->name, secret->suffix),
                                          context->account, secret)};

    return question.target.arn != NULL ? authorize(context, &question) : op_no_memory(context);
}

/* The kept secret and the present one may have different policies and tags, and both count. */
static enum errc authorize_both(struct op_context *context, const Redoubt__Secret *kept) {
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    enum errc code = view_secret_labelled(context->view, context->account, kept->name, &present);

    code = code == OK ? authorize_read(context, kept) : code;
    code = code == OK && present != NULL ? authorize_read(context, present) : code;
    return code == OK ? key_access_across(context, kept) : code;
}

static enum errc decrypt_as_caller(struct op_context *context, const Redoubt__Overwritten *conflict,
                                   const Redoubt__Version *version, struct secret *ret) {
    const struct vault_place place =
        op_place(context, conflict->secret->name, conflict->secret->suffix, version->id);
    AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
    Redoubt__Sealed allowed;
    enum errc code = view_overwritten_value(context->view, conflict->id, version->id, &sealed);

    if (code != OK || sealed == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    code = key_access_to_open(context, &place, sealed, &allowed);
    return code == OK
               ? vault_open(context->keyring, context->view, &place, &allowed, ret, context->err)
               : code;
}

static enum errc reveal_conflict(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct secret *value = op_new_secret(task->arena, 0);
    Redoubt__Overwritten *conflict = NULL;
    enum errc code = value != NULL ? kept_conflict_read(task, in->id, &conflict) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    const Redoubt__Secret *kept = conflict->secret;
    const Redoubt__Version *version = secret_value_current(kept);

    task->context->account = task->record.account = conflict->account;
    code = authorize_both(task->context, kept);
    if (code != OK) {
        return code;
    }
    if (version == NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The conflict of %s has no AWSCURRENT value to show.", kept->name);
    }
    code = decrypt_as_caller(task->context, conflict, version, value);
    if (code != OK) {
        return code;
    }
    out->version_id = version->id;
    if (version->kind == REDOUBT__VALUE_KIND__VALUE_BINARY) {
        out->secret_binary = value;
    } else {
        out->secret_string = value;
    }
    buf_printf(&task->record.results, "{\"name\":\"%s\"}\n", kept->name);
    const char *arn = op_arn(task->context, kept->name, kept->suffix);

    return arn != NULL ? request_audit_value_read(task->request, arn, version->id) : ERR_NO_MEMORY;
}

static enum errc check_reveal(struct task *task) {
    return task->via == VIA_SIGNATURE
               ? OK
               : err_set(task->err, ERR_ACCESS_DENIED,
                         "Only a signed request can read a conflict's value, because the caller's "
                         "policies decide. Sign the request for the region that keeps it.");
}

const struct op op_admin_reveal_group_conflict = {
    ADMIN_OP(READ, "RevealGroupConflict", "POST /v1/groups/reveal", VIA_SIGNATURE | VIA_SOCKET),
    .summary = "Return the AWSCURRENT value of a conflict that this region keeps. The request must "
               "be signed, and needs the permissions of GetSecretValue on the kept secret and on "
               "the present one",
    .in = &in_shape,
    .out = &out_shape,
    .equals_root = true,
    .admin.site = RUNS_HERE,
    .admin.check = check_reveal,
    .admin.run = reveal_conflict,
};

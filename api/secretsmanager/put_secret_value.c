/* PutSecretValue: a new version of a secret, with AWSCURRENT or exactly the labels asked for.
 *
 * Prepare seals the value for the secret as it stands, and the command names that secret with its
 * suffix: one that was deleted and made anew in between is not written to. */
#include "api/access/key_access.h"
#include "api/secretsmanager/op_support.h"
#include "model/secret_id.h"
#include "rotation/token.h"

enum { ROTATION_TOKEN_MIN = 36, ROTATION_TOKEN_MAX = 256 };

static bool rotation_token_matches(const char *text) {
    return op_is_made_of(text, LETTERS_AND_DIGITS "-");
}

static const struct str_rule rotation_token_rule = {.matches = rotation_token_matches,
                                                    .pattern = "^[a-zA-Z0-9\\-]+$"};

/* RotationToken comes with what a rotation function writes in a role that it has assumed. */
#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(TOKEN, token, "ClientRequestToken", F_TOKEN_IR, LIMIT_TOKEN_MIN, LIMIT_TOKEN, NULL)          \
    OP_VALUE(X)                                                                                    \
    X(STRS, stages, "VersionStages", F_NONE, 1, LIMIT_STAGES_PER_SECRET, &op_stage_rule)           \
    X(SECRET, rotation_token, "RotationToken", F_NONE, ROTATION_TOKEN_MIN, ROTATION_TOKEN_MAX,     \
      &rotation_token_rule)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_VERSION_ID(X)                                                                               \
    OP_STAGES(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)

/* It is the state machine that looks for a version of the same token. */
static bool always(const void *in) {
    return true;
}

const struct op op_secretsmanager_put_secret_value = {
    WRITES(secretsmanager, "PutSecretValue", in),
    .summary = "A new version of a secret",
    .resource = RESOURCE_SECRET,
    .looks_at_labelled = always,
    .out = &out_shape,
    .errors = ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_LIMIT_EXCEEDED,
                   ERR_ENCRYPTION_FAILURE, ERR_RESOURCE_EXISTS, ERR_RESOURCE_NOT_FOUND,
                   ERR_INTERNAL_SERVICE, ERR_DECRYPTION_FAILURE),
    .reply = op_changed_reply,
};

static enum errc prepare_value(struct op_context *context, const struct in *in,
                               struct op_value *ret) {
    enum errc rc = op_value_pick(context, in->token, in->string, in->binary, ret);

    if (rc == OK && ret->bytes == NULL) {
        return err_set(context->err, ERR_INVALID_REQUEST,
                       "You must provide either SecretString or SecretBinary.");
    }
    return rc;
}

/* Who has it was called for this very rotation. It gives no rights: without one the call is like
 * any other. */
static enum errc check_rotation_token(struct op_context *context, const struct in *in,
                                      const Redoubt__Secret *secret) {
    UNZEROED char arn[ARN_MAX + 1];
    enum errc rc;

    if (in->rotation_token == NULL) {
        return OK;
    }
    /* The token was made for this region's ARN, whichever member the function signs for. */
    secret_arn(arn, sizeof(arn), context->region, context->account, secret->name, secret->suffix);
    rc = rotation_token_check(context->keyring, arn, in->token, in->rotation_token);
    if (rc == ERR_ACCESS_DENIED) {
        return err_set(context->err, rc,
                       "The RotationToken does not belong to the rotation that the "
                       "ClientRequestToken identifies.");
    }
    return rc == OK ? OK : err_default(context->err, rc);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__SecretPut *put;
    const Redoubt__Secret *secret = NULL;
    struct op_value value;
    const char *key_id = NULL;
    enum errc rc = prepare_value(context, in, &value);

    if (rc != OK) {
        return rc;
    }
    rc = op_find_secret(context, in->secret_id, &secret);
    if (rc == OK) {
        rc = op_check_writable(context, secret);
    }
    if (rc == OK) {
        rc = check_rotation_token(context, in, secret);
    }
    if (rc == OK) {
        rc = key_access_across(context, secret);
    }
    if (rc != OK) {
        return rc;
    }
    rc = op_resolve_key(context, secret->kms_key_id, &key_id, ret);
    if (rc != OK || key_id == NULL) {
        return rc;
    }
    put = op_command_about(context, COMMAND_SECRET_PUT, secret->name, secret->suffix, ret);
    if (put == NULL) {
        return op_no_memory(context);
    }
    put->stages = op_lend_list(&in->stages);
    put->n_stages = in->stages.n;
    return op_seal_next(context, put->ref, in->token, key_id, value, &put->value);
}

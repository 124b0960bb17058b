/* UpdateSecret: description, key and type of a secret, and a new version where a value is given.
 *
 * Without a value there is no version, whatever token the caller's SDK has sent. A new key without
 * a value: the versions that are in use are opened and sealed again under it here; one that does
 * not open stays as it is, without an error. A new key with a value is for that value and later
 * ones. */
#include "api/access/key_access.h"
#include "api/access/remote_keys.h"
#include "api/secretsmanager/op_group.h"
#include "api/secretsmanager/op_reseal.h"

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(TOKEN, token, "ClientRequestToken", F_TOKEN_IR, LIMIT_TOKEN_MIN, LIMIT_TOKEN, NULL)          \
    X(STR, description, "Description", F_NONE, 0, LIMIT_DESCRIPTION, NULL)                         \
    X(STR, kms_key_id, "KmsKeyId", F_NONE, 0, LIMIT_KMS_KEY_ID, NULL)                              \
    OP_VALUE(X)                                                                                    \
    X(STR, type, "Type", F_NONE, 0, LIMIT_TYPE, NULL)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_VERSION_ID(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)

const struct op op_secretsmanager_update_secret = {
    WRITES(secretsmanager, "UpdateSecret", in),
    .summary = "Change the description, key or type of a secret, or add a version",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors =
        ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_LIMIT_EXCEEDED, ERR_ENCRYPTION_FAILURE,
             ERR_RESOURCE_EXISTS, ERR_RESOURCE_NOT_FOUND, ERR_MALFORMED_POLICY_DOCUMENT,
             ERR_INTERNAL_SERVICE, ERR_PRECONDITION_NOT_MET, ERR_DECRYPTION_FAILURE),
    .reply = op_changed_reply,
};

/* A replica takes a key and nothing else; the rest is for its primary's region. */
static enum errc prepare_check_state(struct op_context *context, const struct in *in,
                                     const Redoubt__Secret *secret) {
    bool is_key_alone = in->kms_key_id != NULL && in->description == NULL && in->type == NULL &&
                        in->string == NULL && in->binary == NULL;

    if (secret->replica_of != NULL && is_key_alone) {
        return OK;
    }
    return op_check_writable(context, secret);
}

/* The value under the key that the secret has from now on; or, with a new key alone, what there is
 * under it. */
static enum errc prepare_values(struct op_context *context, const struct in *in,
                                const Redoubt__Secret *secret, struct op_value value,
                                const char *key_id, Redoubt__SecretUpdate *update) {
    if (value.bytes != NULL) {
        return (in->kms_key_id != NULL ? op_seal : op_seal_next)(context, update->ref, in->token,
                                                                 key_id, value, &update->value);
    }
    return op_reseal(context, secret, key_id, &update->reseals, &update->n_reseals);
}

/* Replication encrypts the values of a replica, and of a group's secret in the other members, under
 * the new key. It cannot leave out the versions that the caller may not decrypt. */
static enum errc check_new_key(struct op_context *context, const Redoubt__Secret *secret,
                               const Redoubt__SecretRef *ref, const char *key) {
    const struct op_replica_change change = {
        .name = secret->name, .secret = secret, .kms_key_id = key};
    bool is_grouped = false;
    enum errc rc = op_group_check_keys(context, ref, &change, &is_grouped);

    if (rc != OK || (!is_grouped && secret->replica_of == NULL)) {
        return rc;
    }
    rc = op_check_copying(context, secret, key == NULL);
    if (rc != OK || secret->replica_of == NULL) {
        return rc;
    }
    Redoubt__ReplicaTarget target = {.region = op_lend(context->region),
                                     .kms_key_id = op_lend(key)};

    return remote_keys_of_replicas(context, ref, &(Redoubt__ReplicaTarget *){&target}, 1);
}

/* Puts the key that the request names into the command, and translates *key for this region. */
static enum errc prepare_key(struct op_context *context, const struct in *in,
                             const Redoubt__Secret *secret, Redoubt__SecretUpdate *update,
                             const char **key) {
    enum errc rc = check_new_key(context, secret, update->ref, *key);

    if (rc == OK && op_is_for_other_member(context)) {
        update->signed_kms_key_id = op_lend(*key != NULL ? *key : "");
        rc = op_group_local_key(context, secret->name, secret, NULL, 0, key);
        rc = rc == OK ? op_group_note_local_key(context, in, *key) : rc;
    }
    update->kms_key_id = op_lend(*key != NULL ? *key : "");
    return rc;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const char *named = op_kms_key_id(in->kms_key_id); /* NULL: the default one */
    const Redoubt__Secret *secret = NULL;
    Redoubt__SecretUpdate *update;
    struct op_value value;
    const char *key_id = NULL;
    enum errc rc = op_value_pick(context, in->token, in->string, in->binary, &value);

    if (rc == OK) {
        rc = op_find_secret(context, in->secret_id, &secret);
    }
    if (rc == OK) {
        rc = prepare_check_state(context, in, secret);
    }
    if (rc == OK && value.bytes != NULL && in->kms_key_id == NULL) {
        rc = key_access_across(context, secret);
    }
    if (rc != OK) {
        return rc;
    }
    update = op_command_about(context, COMMAND_SECRET_UPDATE, secret->name, secret->suffix, ret);
    if (update == NULL) {
        return op_no_memory(context);
    }
    update->description = op_lend(in->description);
    update->type = op_lend(in->type);
    if (in->kms_key_id == NULL && value.bytes == NULL) {
        return OK;
    }
    rc = in->kms_key_id != NULL ? prepare_key(context, in, secret, update, &named) : OK;
    if (rc != OK) {
        return rc;
    }
    rc = op_resolve_key(context, in->kms_key_id != NULL ? named : secret->kms_key_id, &key_id, ret);
    if (rc != OK || key_id == NULL) {
        return rc;
    }
    rc = prepare_values(context, in, secret, value, key_id, update);
    return in->kms_key_id != NULL ? op_named_key_outcome(context, key_id, rc) : rc;
}

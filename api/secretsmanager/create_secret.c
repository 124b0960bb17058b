/* CreateSecret: creates a secret, optionally with its first version and replicas.
 *
 * prepare() chooses the suffix and the key, and encrypts the value. The state machine decides
 * whether the name is free, and whether a call with a value repeats an earlier one. A call without
 * a value is recognized by the suffix (create_suffix.h). */
#include "api/access/key_questions.h"
#include "api/access/remote_keys.h"
#include "api/secretsmanager/create_suffix.h"
#include "api/secretsmanager/cross_account.h"
#include "api/secretsmanager/op_group.h"

#define IN(X)                                                                                      \
    X(STR, name, "Name", F_REQ | F_NAME, 1, LIMIT_NAME, NULL)                                      \
    X(TOKEN, token, "ClientRequestToken", F_TOKEN_IR, LIMIT_TOKEN_MIN, LIMIT_TOKEN, NULL)          \
    X(STR, description, "Description", F_NONE, 0, LIMIT_DESCRIPTION, NULL)                         \
    X(STR, kms_key_id, "KmsKeyId", F_NONE, 0, LIMIT_KMS_KEY_ID, NULL)                              \
    OP_VALUE(X)                                                                                    \
    OP_OF(X, LIST, tags, "Tags", op_tag_shape)                                                     \
    X(LIST, regions, "AddReplicaRegions", F_NONE, 1, SHAPE_NO_MAX, &op_replica_region_shape)       \
    OP_PLAIN(X, BOOL, force, "ForceOverwriteReplicaSecret")                                        \
    X(STR, type, "Type", F_NONE, 0, LIMIT_TYPE, NULL)                                              \
    X(STR, primary_arn, "CrossAccountPrimaryARN", F_NONE, 20, LIMIT_SECRET_ID, NULL)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_VERSION_ID(X)                                                                               \
    OP_REPLICATION(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_secretsmanager_create_secret = {
    WRITES(secretsmanager, "CreateSecret", in),
    .iam_besides = BESIDES(
        {.action = "secretsmanager:TagResource", .member = "Tags"},
        {.action = "secretsmanager:ReplicateSecretToRegions", .member = "AddReplicaRegions"},
        {.action = "secretsmanager:PutResourcePolicy", .member = "CrossAccountPrimaryARN"}),
    .summary = "A new secret, optionally with its first version and with replicas",
    .resource = RESOURCE_NAME,
    .out = &out_shape,
    .errors =
        ERRS(ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST, ERR_LIMIT_EXCEEDED, ERR_ENCRYPTION_FAILURE,
             ERR_RESOURCE_EXISTS, ERR_RESOURCE_NOT_FOUND, ERR_MALFORMED_POLICY_DOCUMENT,
             ERR_INTERNAL_SERVICE, ERR_PRECONDITION_NOT_MET, ERR_DECRYPTION_FAILURE),
    .reply = reply,
};

/* Fails with ERR_CORRUPT if a record with this name exists but cannot be read. The command must
 * then not be proposed: applying it would halt the state machine, and so would every log replay. */
static enum errc find_existing(struct op_context *context, const char *name,
                               const Redoubt__Secret **ret) {
    Redoubt__Secret *secret = NULL;
    enum errc rc = view_secret(context->view, context->account, name, &secret);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    *ret = secret;
    return secret == NULL || op_keep(context->arena, secret) ? OK : op_no_memory(context);
}

/* The questions to other regions name the ARN, so every preparation must choose the same suffix. */
static const char *new_suffix(struct op_context *context) {
    const struct key_questions *questions = context->key_questions;

    return questions != NULL && questions->n > 0 ? questions->items[0].message.suffix
                                                 : op_new_suffix(context);
}

static enum errc fill(struct op_context *context, const struct in *in,
                      Redoubt__SecretCreate *create) {
    enum errc rc = op_tags_in(context, &in->tags, &create->tags, &create->n_tags);

    create->token = op_lend(in->token);
    create->description = op_lend(op_given(in->description));
    create->type = op_lend(op_given(in->type));
    create->kms_key_id = op_lend(op_kms_key_id(in->kms_key_id));
    create->has_force_overwrite = true;
    create->force_overwrite = in->force.value;
    return rc == OK ? op_targets_in(context, &in->regions, &create->targets, &create->n_targets)
                    : rc;
}

/* A cross-account copy inherits these members from its primary, so the request must not set them.
 * Returns the name of the first one that is set, or NULL. */
static const char *excess_of(const struct in *in) {
    return in->string != NULL        ? "SecretString"
           : in->binary != NULL      ? "SecretBinary"
           : in->description != NULL ? "Description"
           : in->regions.n > 0       ? "AddReplicaRegions"
           : in->type != NULL        ? "Type"
                                     : NULL;
}

/* The primary of a failover group encrypts with its own key, whichever member the caller
 * addressed. */
static enum errc fill_for_group(struct op_context *context, const struct in *in,
                                Redoubt__SecretCreate *create, struct op_command *ret) {
    const char *key = create->kms_key_id;
    const struct op_replica_change change = {.name = create->ref->name,
                                             .kms_key_id = key,
                                             .added = create->targets,
                                             .n_added = create->n_targets};
    bool is_grouped = false;
    enum errc rc = op_group_find_guards(context, create->ref, NULL, change.added, change.n_added);

    rc = rc == OK && create->n_targets > 0 ? op_group_plan_reply(context, &change, ret) : rc;
    if (rc == OK && op_is_for_other_member(context)) {
        create->signed_kms_key_id = op_lend(key != NULL ? key : "");
        rc = op_group_local_key(context, change.name, NULL, change.added, change.n_added, &key);
        rc = rc == OK ? op_group_note_local_key(context, in, key) : rc;
        create->kms_key_id = op_lend(key);
    }
    return rc == OK && change.kms_key_id != NULL
               ? op_group_check_keys(context, create->ref, &change, &is_grouped)
               : rc;
}

/* A repetition proposes a command that changes nothing, so that its answer is confirmed like that
 * of any write: by the region's log, and by the majority of a failover group. */
static enum errc prepare_repetition(struct op_context *context, const Redoubt__Secret *secret,
                                    struct op_command *ret) {
    struct op_summary *summary = arena_alloc(context->arena, sizeof(*summary));
    struct view_links links;

    if (op_command_about(context, COMMAND_TAGS_SET, secret->name, secret->suffix, ret) == NULL) {
        return op_no_memory(context);
    }
    enum errc rc = view_links(context->view, context->account, secret->name, &links);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    rc = op_describe_regions(context, secret, &links, summary);
    view_links_free(&links);
    ret->made = &summary->replication;
    context->outdated_code = ERR_RESOURCE_NOT_FOUND;
    return rc;
}

/* An explicit key is always checked. The default key is needed only to encrypt a value. */
static enum errc use_key(struct op_context *context, struct op_value value,
                         Redoubt__SecretCreate *create, struct op_command *ret) {
    const char *key_id = NULL;
    enum errc rc = value.bytes != NULL || create->kms_key_id != NULL
                       ? op_resolve_key(context, create->kms_key_id, &key_id, ret)
                       : OK;

    if (rc != OK || key_id == NULL) {
        return rc;
    }
    rc = value.bytes != NULL
             ? op_seal(context, create->ref, create->token, key_id, value, &create->value)
             : op_check_key(context, create->ref, key_id);
    return create->kms_key_id != NULL ? op_named_key_outcome(context, key_id, rc) : rc;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *existing = NULL;
    Redoubt__SecretCreate *create;
    struct op_value value;
    bool is_repeated = false;
    enum errc rc = op_value_pick(context, in->token, in->string, in->binary, &value);

    if (rc == OK) {
        rc = find_existing(context, in->name, &existing);
    }
    if (rc != OK) {
        return rc;
    }
    create = op_command_about(context, COMMAND_SECRET_CREATE, in->name, new_suffix(context), ret);
    rc = create != NULL ? fill(context, in, create) : op_no_memory(context);
    if (rc == OK && value.bytes == NULL) {
        rc = create_suffix_derive(context, create, in->primary_arn, existing, &is_repeated);
        /* An earlier try of this call may be in the log, and not yet in the state. */
        context->outdated_code = existing == NULL ? ERR_RESOURCE_EXISTS : OK;
    }
    if (rc == OK && in->primary_arn != NULL && !is_repeated) {
        const struct copy_wish wish = {in->primary_arn, create->kms_key_id, excess_of(in)};
        return copy_prepare(context, &wish, ret);
    }
    if (rc == OK) {
        rc = fill_for_group(context, in, create, ret);
    }
    if (rc == OK && is_repeated) {
        return prepare_repetition(context, existing, ret);
    }
    if (rc == OK) {
        rc = remote_keys_of_replicas(context, create->ref, create->targets, create->n_targets);
    }
    return rc == OK ? use_key(context, value, create, ret) : rc;
}

static enum errc reply(struct op_context *context, const void *in_any,
                       const Redoubt__Result *result, void *out_any) {
    const struct in *in = in_any;
    struct op_changed *out = out_any;
    enum errc rc = op_replicas_reply(context, in, result, out);

    if (context->made != NULL && out->replication.n == 0) { /* see prepare_repetition */
        out->replication = *(const struct shape_list *)context->made;
    }
    out->replication.present = in->regions.n > 0;
    return rc;
}

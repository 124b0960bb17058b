/* ReplicateSecretToRegions: adds replica regions to a primary secret, or retries failed regions. */
#include "api/access/remote_keys.h"
#include "api/secretsmanager/op_group.h"
#include "api/secretsmanager/op_reseal.h"
#include "storage/groups/group_keys.h"

#include <string.h>

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(LIST, regions, "AddReplicaRegions", F_REQ, 1, SHAPE_NO_MAX, &op_replica_region_shape)        \
    OP_PLAIN(X, BOOL, force, "ForceOverwriteReplicaSecret")

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_REPLICATION(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)
static op_event_fn event;

const struct op op_secretsmanager_replicate_secret_to_regions = {
    WRITES(secretsmanager, "ReplicateSecretToRegions", in),
    .summary = "Replicate a secret to regions",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_REQUEST, ERR_INVALID_PARAMETER,
                   ERR_INTERNAL_SERVICE),
    .reply = op_replicas_reply,
    .event = event,
};

/* Returns the target that names this region, or NULL. Only a caller who addresses another member of
 * a failover group can name this region. */
static const Redoubt__ReplicaTarget *own_target(const struct op_context *context,
                                                const Redoubt__LinksAdd *message) {
    for (size_t i = 0; op_is_for_other_member(context) && i < message->n_targets; i++) {
        if (strcmp(message->targets[i]->region, context->region) == 0) {
            return message->targets[i];
        }
    }
    return NULL;
}

/* No replication encrypts the primary's values under its new key, so the command brings them. */
static enum errc change_own_key(struct op_context *context, const Redoubt__ReplicaTarget *target,
                                Redoubt__LinksAdd *message, struct op_command *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__Secret *secret = context->secret;
    const char *key = op_kms_key_id(target->kms_key_id);
    const char *key_id = NULL;
    enum errc rc = view_groups(context->view, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, secret->name, secret);

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    if (group == NULL ||
        !group_key_requested(group->config, secret->group, context->region, &key)) {
        return OK;
    }
    rc = op_resolve_key(context, op_kms_key_id(key), &key_id, ret);
    return rc == OK && key_id != NULL
               ? op_reseal(context, secret, key_id, &message->reseals, &message->n_reseals)
               : rc;
}

/* Replication runs later, in the background, and checks no permissions. This call must therefore
 * check that the caller may use the KMS keys on both sides. */
static enum errc check_keys(struct op_context *context, const Redoubt__LinksAdd *message) {
    const Redoubt__Secret *secret = context->secret;
    bool keeps_default_key = true;

    for (size_t i = 0; i < message->n_targets; i++) {
        keeps_default_key = keeps_default_key && message->targets[i]->kms_key_id == NULL;
    }
    enum errc rc = op_check_copying(context, secret, keeps_default_key);

    rc = rc == OK ? op_group_find_guards(context, message->ref, secret, message->targets,
                                         message->n_targets)
                  : rc;
    return rc == OK ? remote_keys_of_replicas(context, message->ref, message->targets,
                                              message->n_targets)
                    : rc;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    Redoubt__LinksAdd *message;
    struct secret_id id;
    enum errc rc = op_secret_id(context, in->secret_id, &id);

    if (rc != OK) {
        return rc;
    }
    message = op_command_about(context, COMMAND_LINKS_ADD, id.name, id.suffix, ret);
    if (message == NULL) {
        return op_no_memory(context);
    }
    message->has_force_overwrite = true;
    message->force_overwrite = in->force.value;
    rc = op_targets_in(context, &in->regions, &message->targets, &message->n_targets);
    if (rc == OK) {
        rc = op_find_secret(context, in->secret_id, &secret);
    }
    rc = rc == OK ? op_check_writable(context, secret) : rc;
    if (rc != OK) {
        return rc;
    }
    /* The check of the keys would not hold for a later secret of this name. */
    message->ref->suffix = secret->suffix;
    rc = check_keys(context, message);
    if (rc != OK) {
        return rc;
    }
    const struct op_replica_change change = {.name = id.name,
                                             .secret = secret,
                                             .added = message->targets,
                                             .n_added = message->n_targets};
    const Redoubt__ReplicaTarget *own = own_target(context, message);

    rc = own != NULL ? change_own_key(context, own, message, ret) : OK;
    return rc == OK && !ret->prerequisite ? op_group_plan_reply(context, &change, ret) : rc;
}

static const char *event(const void *in) {
    (void)in;
    return "ReplicationStarted";
}

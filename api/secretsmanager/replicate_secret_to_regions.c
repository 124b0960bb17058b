/* ReplicateSecretToRegions: adds replica regions to a primary secret, or retries failed regions. */
#include "api/secretsmanager/op_group.h"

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

/* A caller who addresses another member of a failover group can name this region as a replica. The
 * command then changes this region's key, which no replication would check afterwards. */
static enum errc check_own_key(struct op_context *context, const Redoubt__LinksAdd *message) {
    for (size_t i = 0; i < message->n_targets; i++) {
        const Redoubt__ReplicaTarget *target = message->targets[i];
        if (target->kms_key_id != NULL && strcmp(target->region, context->region) == 0) {
            const Redoubt__SecretRef *ref =
                op_ref(context, context->secret->name, context->secret->suffix);
            const char *key_id = NULL;
            struct op_command unused;
            const enum errc rc = ref != NULL
                                     ? op_resolve_key(context, target->kms_key_id, &key_id, &unused)
                                     : op_no_memory(context);
            return rc == OK ? op_check_key(context, ref, key_id) : rc;
        }
    }
    return OK;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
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
    if (rc != OK || context->secret == NULL) {
        return rc;
    }
    const struct op_replica_change change = {.name = id.name,
                                             .secret = context->secret,
                                             .added = message->targets,
                                             .n_added = message->n_targets};
    rc = check_own_key(context, message);
    return rc == OK ? op_group_plan_reply(context, &change, ret) : rc;
}

static const char *event(const void *in) {
    (void)in;
    return "ReplicationStarted";
}

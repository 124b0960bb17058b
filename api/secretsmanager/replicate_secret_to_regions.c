/* ReplicateSecretToRegions: adds replica regions to a primary secret, or retries failed regions. */
#include "api/secretsmanager/op_support.h"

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
    .reply = op_changed_reply,
    .event = event,
};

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
    return op_targets_in(context, &in->regions, &message->targets, &message->n_targets);
}

static const char *event(const void *in) {
    (void)in;
    return "ReplicationStarted";
}

/* RemoveRegionsFromReplication: end a secret's replication to regions and delete the replicas
 * there. Regions without a replica are passed over. */
#include "api/secretsmanager/op_group.h"

#include <string.h>

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(STRS, regions, "RemoveReplicaRegions", F_REQ, 1, SHAPE_NO_MAX, &op_region_rule)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_REPLICATION(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)

const struct op op_secretsmanager_remove_regions_from_replication = {
    WRITES(secretsmanager, "RemoveRegionsFromReplication", in),
    .summary = "Stop replicating a secret to the given regions and delete those replicas",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_REQUEST, ERR_INVALID_PARAMETER,
                   ERR_INTERNAL_SERVICE),
    .reply = op_replicas_reply,
};

/* Each region once: no secret has more than LIMIT_REPLICAS, so a longer list names none. */
static enum errc prepare_regions(struct op_context *context, const struct str_list *regions,
                                 Redoubt__LinksRemove *message) {
    char **once = arena_alloc(context->arena, regions->n * sizeof(*once));
    size_t n = 0;

    if (once == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < regions->n; i++) {
        size_t k = 0;

        while (k < n && strcmp(once[k], regions->items[i]) != 0) {
            k++;
        }
        if (k == n) {
            once[n++] = op_lend(regions->items[i]);
        }
    }
    if (n > LIMIT_REPLICAS) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "A secret can be replicated to at most %d regions.", LIMIT_REPLICAS);
    }
    message->regions = once;
    message->n_regions = n;
    return OK;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__LinksRemove *message;
    struct secret_id id;
    enum errc rc = op_secret_id(context, in->secret_id, &id);

    if (rc != OK) {
        return rc;
    }
    message = op_command_about(context, COMMAND_LINKS_REMOVE, id.name, id.suffix, ret);
    if (message == NULL) {
        return op_no_memory(context);
    }
    rc = prepare_regions(context, &in->regions, message);
    const struct op_replica_change change = {.name = id.name,
                                             .secret = context->secret,
                                             .removed = message->regions,
                                             .n_removed = message->n_regions};
    return rc == OK ? op_group_plan_reply(context, &change, ret) : rc;
}

/* RemoveRegionsFromReplication: end a secret's replication to regions and delete the replicas
 * there. Regions without a replica are passed over.
 *
 * A member of a failover group goes on serving the secret. It only leaves ReplicationStatus, and
 * its own customer key for the secret stays in force. */
#include "api/secretsmanager/op_group.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"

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

/* The command first adopts a secret that has no group state yet, which turns links into entries. */
static enum errc find_own_key(struct op_context *context, const Redoubt__Group *group,
                              const char *region, bool *ret) {
    const Redoubt__Secret *secret = context->secret;
    AUTO(link_release) Redoubt__Link *link = NULL;
    const enum errc rc =
        secret->group == NULL && group_find_member(group->config, region) != NULL
            ? view_link(context->view, context->account, secret->name, region, &link)
            : OK;

    *ret = link != NULL
               ? kms_key_or_default(link->replica_key != NULL ? link->replica_key->kms_key_id
                                                              : link->kms_key_id) != NULL
               : group_has_own_key(group->config, secret->group, region);
    return rc;
}

/* Below LEVEL_OF_KEPT_GUARDS, the command would drop a member's own key with its entry. */
static enum errc check_own_keys(struct op_context *context, const Redoubt__LinksRemove *message) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__Secret *secret = context->secret;
    unsigned level = 0;
    enum errc rc = view_level(context->view, &level);

    if (rc == OK && (secret == NULL || level >= LEVEL_OF_KEPT_GUARDS)) {
        return OK;
    }
    rc = rc == OK ? view_groups(context->view, &groups) : rc;
    const Redoubt__Group *group =
        rc == OK ? op_group_in(context, groups, secret->name, secret) : NULL;

    for (size_t i = 0; rc == OK && group != NULL && i < message->n_regions; i++) {
        const char *region = message->regions[i];
        bool has_own_key = false;

        rc = find_own_key(context, group, region, &has_own_key);
        if (has_own_key && strcmp(region, context->signed_region) != 0) {
            return err_set(context->err, ERR_INVALID_REQUEST,
                           "Region %s goes on serving the secret as a member of failover group %s. "
                           "Keeping its KMS key in force needs level %d, and %s is at level %u. "
                           "Upgrade all nodes of that region, then run: redoubt node raise-level",
                           region, group->config->name, LEVEL_OF_KEPT_GUARDS, context->region,
                           level);
        }
    }
    return rc == OK ? OK : err_default(context->err, rc);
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
    rc = rc == OK ? check_own_keys(context, message) : rc;
    const struct op_replica_change change = {.name = id.name,
                                             .secret = context->secret,
                                             .removed = message->regions,
                                             .n_removed = message->n_regions};
    return rc == OK ? op_group_plan_reply(context, &change, ret) : rc;
}

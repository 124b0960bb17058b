/* RemoveRegionsFromReplication: end a secret's replication to regions and delete the replicas
 * there. Regions without a replica are passed over.
 *
 * A member of a failover group goes on serving the secret. If it has a customer key of its own for
 * the secret, it is passed over too, because removing its entry would end that key's refusals. */
#include "api/secretsmanager/op_group.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/vault.h"

#include <string.h>

#define NO_REGION "no-region-0"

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

/* `link` is NULL unless the group has yet to adopt the secret, which turns links into entries. */
static bool has_own_key(const Redoubt__Group *group, const Redoubt__Secret *secret,
                        const Redoubt__Link *link, const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, region);
    const bool is_member = group_find_member(group->config, region) != NULL;

    if (link != NULL) {
        return is_member &&
               kms_key_or_default(link->replica_key != NULL ? link->replica_key->kms_key_id
                                                            : link->kms_key_id) != NULL;
    }
    /* An entry without `via` can also belong to a kept name, for which the members answer. */
    return replica != NULL && (is_member || replica->via == NULL) &&
           (replica->kms_key_id != NULL ||
            (replica->guard != NULL && strcmp(replica->guard->id, VAULT_DEFAULT_ALIAS) != 0));
}

static enum errc spare_own_keys(struct op_context *context, Redoubt__LinksRemove *message) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__Secret *secret = context->secret;
    enum errc rc = secret != NULL ? view_groups(context->view, &groups) : OK;
    const Redoubt__Group *group =
        secret != NULL ? op_group_in(context, groups, secret->name, secret) : NULL;
    size_t n = 0;

    if (group == NULL) {
        return rc == OK ? OK : err_default(context->err, rc);
    }
    for (size_t i = 0; rc == OK && i < message->n_regions; i++) {
        AUTO(link_release) Redoubt__Link *link = NULL;

        if (secret->group == NULL) {
            rc = view_link(context->view, context->account, secret->name, message->regions[i],
                           &link);
        }
        if (!has_own_key(group, secret, link, message->regions[i])) {
            message->regions[n++] = message->regions[i];
        }
    }
    /* The command must name a region. It still has to run, because it checks the secret's state. */
    if (n == 0) {
        message->regions[n++] = op_lend(NO_REGION);
    }
    message->n_regions = n;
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
    rc = rc == OK ? spare_own_keys(context, message) : rc;
    const struct op_replica_change change = {.name = id.name,
                                             .secret = context->secret,
                                             .removed = message->regions,
                                             .n_removed = message->n_regions};
    return rc == OK ? op_group_plan_reply(context, &change, ret) : rc;
}

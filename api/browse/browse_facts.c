#include "api/browse/browse_facts.h"

#include "api/secretsmanager/cross_account.h"
#include "api/secretsmanager/op_group.h"
#include "api/status/at_risk.h"
#include "api/status/rotation_read.h"
#include "state/commands/rotation.h"
#include "storage/groups/group_role.h"

#include <string.h>

static void note_status(struct browse_facts *facts, const char *status) {
    if (status != NULL && strcmp(status, link_status_name(LINK_FAILED)) == 0) {
        facts->is_in[BROWSE_REPLICA_FAILED] = true;
    } else if (status != NULL && strcmp(status, link_status_name(LINK_IN_PROGRESS)) == 0) {
        facts->has_pending_replica = true;
    }
}

static enum errc add_replicas(struct op_context *context, const Redoubt__Secret *secret,
                              const struct view_links *links, struct browse_facts *facts) {
    struct op_summary *described = &facts->described;
    bool may_describe = false;

    if (secret->replica_of != NULL) {
        described->primary_region = arena_strdup(context->arena, secret->replica_of->region);
        facts->is_in[BROWSE_REPLICA] = true;
        return op_done(context);
    }
    if (links->n == 0 && secret->group == NULL && secret->account_link == NULL) {
        return OK;
    }
    enum errc code = browse_rights_describe(context, secret, &may_describe);
    code = code == OK ? op_describe_regions(context, secret, links, described) : code;
    if (code == OK && may_describe && secret->account_origin == NULL) {
        code = copy_describe(context, secret, described);
    }
    if (code != OK) {
        return code;
    }
    /* ListSecrets shows the primary region, and with it that the secret is replicated. */
    const char *primary = described->primary_region;
    facts->is_in[BROWSE_REPLICA] = primary != NULL && strcmp(primary, context->region) != 0;
    facts->is_in[BROWSE_REPLICATED] =
        !facts->is_in[BROWSE_REPLICA] && (primary != NULL || described->account_replicas.n > 0);
    if (!may_describe) {
        described->replication = (struct shape_list){.present = false};
        facts->hides_replicas = primary != NULL;
        facts->is_in[BROWSE_UNCHECKED] = primary != NULL;
    }
    const struct op_replication_status *replicas = described->replication.items;
    const struct op_account_replica *copies = described->account_replicas.items;
    for (size_t i = 0; i < described->replication.n; i++) {
        note_status(facts, replicas[i].status);
    }
    for (size_t i = 0; i < described->account_replicas.n; i++) {
        note_status(facts, copies[i].status);
    }
    return OK;
}

/* ListSecrets shows a version with AWSPENDING and the next date, but not why a rotation has not
 * ended. */
static void add_listed_rotation(const Redoubt__Secret *secret, int64_t now_ms,
                                struct browse_facts *facts) {
    const Redoubt__Rotation *rotation = secret->rotation;

    if (!rotation->enabled || secret->has_deletion_ms) {
        return;
    }
    if (rotation_unfinished(secret) != NULL) {
        facts->rotation = "Unfinished";
        facts->is_in[BROWSE_UNCHECKED] = true;
    } else if (rotation->has_next_rotation_ms && rotation->next_rotation_ms < now_ms) {
        facts->rotation = "Overdue";
        facts->is_in[BROWSE_ROTATION_FAILING] = true;
    } else {
        facts->rotation = "Scheduled";
    }
}

static void add_rotation(const Redoubt__Secret *secret, int64_t now_ms, bool sees_failures,
                         struct browse_facts *facts) {
    static const char *const names[] = {
        [ROTATION_IS_SCHEDULED] = "Scheduled", [ROTATION_IS_DUE] = "Scheduled",
        [ROTATION_IS_OVERDUE] = "Overdue",     [ROTATION_IS_RUNNING] = "Running",
        [ROTATION_IS_FAILING] = "Failing",
    };

    if (secret->rotation == NULL) {
        return;
    }
    facts->is_in[BROWSE_ROTATING] = secret->rotation->enabled;
    if (secret->replica_of != NULL || secret->account_origin != NULL) {
        facts->rotation = secret->rotation->enabled ? "AtPrimary" : NULL;
    } else if (!sees_failures) {
        add_listed_rotation(secret, now_ms, facts);
    } else {
        const enum rotation_state state = rotation_state_at(secret, now_ms);

        facts->rotation = names[state];
        facts->is_in[BROWSE_ROTATION_FAILING] =
            state == ROTATION_IS_FAILING || state == ROTATION_IS_OVERDUE;
    }
}

enum errc browse_facts_of(struct op_context *context, const struct browse_rights *rights,
                          const Redoubt__Groups *groups, const Redoubt__Secret *secret,
                          const struct view_links *links, struct browse_facts *ret) {
    const Redoubt__Group *group = groups_find_secret(groups, context->account, secret->name);
    const bool is_in_group = group != NULL && secret->group != NULL;
    const bool needs_grant = !rights->lists_all || (is_in_group && !rights->lists_groups) ||
                             (secret->rotation != NULL && !rights->lists_rotations);
    bool is_granted = false;
    enum errc code = needs_grant ? browse_rights_grant(context, rights, secret, &is_granted) : OK;

    *ret = (struct browse_facts){.is_visible = false};
    if (code != OK || (!rights->lists_all && !is_granted) ||
        (group != NULL && group_suspects(group, secret))) {
        return code;
    }
    ret->is_visible = true;
    ret->group = is_in_group && (is_granted || rights->lists_groups) ? group->config->name : NULL;
    code = add_replicas(context, secret, links, ret);
    add_rotation(secret, context->now_ms, is_granted || rights->lists_rotations, ret);
    ret->is_in[BROWSE_ALL] = true;
    ret->is_in[BROWSE_DELETED] = secret->has_deletion_ms;
    ret->is_in[BROWSE_AT_RISK] =
        !ret->hides_replicas &&
        secret_protection(groups, context->account, secret, links) == SECRET_AT_RISK;
    ret->is_in[BROWSE_FAILING] =
        ret->is_in[BROWSE_REPLICA_FAILED] || ret->is_in[BROWSE_ROTATION_FAILING];
    return code;
}

#include "api/access/group_access.h"

#include "model/partition.h"
#include "model/policy_evaluate.h"
#include "model/secret_id.h"
#include "storage/group_role.h"

#include <string.h>

/* The ARN of a secret that does not exist yet ends with this text. */
#define UNKNOWN_SUFFIX "-??????"

static bool is_signed_here(const struct op_context *context) {
    return strcmp(context->signed_region, context->region) == 0;
}

static const char *owner_of(const struct op_context *context, const struct op_target *target) {
    return target->account != NULL ? target->account : context->caller->account;
}

/* --- a Deny in another member region --- */

/* Returns the "NAME-SUFFIX" of the target's ARN, or NULL if the target cannot be in a group. */
static const char *grouped_resource(const struct op_context *context,
                                    const struct op_target *target) {
    static const char kind[] = ":secret:";
    const char *at = target->arn != NULL ? strstr(target->arn, kind) : NULL;

    if (at == NULL || context->view == NULL || strstr(target->arn, ":secretsmanager:") == NULL) {
        return NULL;
    }
    at += strlen(kind);
    if (target->secret != NULL) {
        return target->secret->group != NULL || !is_signed_here(context) ? at : NULL;
    }
    const size_t len = strlen(at);
    const size_t suffix_len = strlen(UNKNOWN_SUFFIX);

    return len > suffix_len && strcmp(at + len - suffix_len, UNKNOWN_SUFFIX) == 0 ? at : NULL;
}

static bool any_denies(const struct policy *const *policies, size_t n,
                       const struct policy_request *request) {
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; policies[i] != NULL && k < policies[i]->n_statements; k++) {
            const struct policy_statement *statement = &policies[i]->statements[k];

            if (statement->effect == POLICY_DENY && !statement->not_resource &&
                policy_statement_speaks(policies[i], statement, request)) {
                return true;
            }
        }
    }
    return false;
}

static void find_denial(const struct access_policies *policies,
                        const struct policy_request *request, struct access_decision *decision) {
    enum access_source source;

    if (any_denies(policies->identity, policies->n_identity, request)) {
        source = ACCESS_BY_IDENTITY;
    } else if (any_denies(&policies->boundary, 1, request)) {
        source = ACCESS_BY_BOUNDARY;
    } else if (any_denies(policies->session, policies->n_session, request)) {
        source = ACCESS_BY_SESSION;
    } else if (any_denies(&policies->resource, 1, request)) {
        source = ACCESS_BY_RESOURCE;
    } else {
        return;
    }
    *decision = (struct access_decision){.answer = ACCESS_DENIED, .source = source};
}

enum errc group_access_narrow(struct op_context *context, const struct op_target *target,
                              const struct access_policies *policies,
                              const struct policy_request *request,
                              struct access_decision *decision) {
    const char *resource = grouped_resource(context, target);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    if (resource == NULL || decision->answer == ACCESS_DENIED ||
        decision->answer == ACCESS_NO_MEMORY) {
        return OK;
    }
    const enum errc code = view_groups(context->view, &groups);
    if (code != OK || groups == NULL) {
        return code != OK ? err_default(context->err, code) : OK;
    }
    const char *account = owner_of(context, target);
    const char *name =
        target->secret != NULL
            ? target->secret->name
            : arena_strndup(context->arena, resource, strlen(resource) - strlen(UNKNOWN_SUFFIX));
    const Redoubt__Group *group = name != NULL ? groups_find_secret(groups, account, name) : NULL;
    struct policy_request other = *request;

    for (size_t i = 0; group != NULL && i < group->config->n_members; i++) {
        const char *region = group->config->members[i]->region;

        other.resource = arena_printf(context->arena, "arn:%s:secretsmanager:%s:%s:secret:%s",
                                      partition_of_region(region), region, account, resource);
        if (other.resource != NULL) {
            find_denial(policies, &other, decision);
        }
    }
    return op_done(context);
}

/* --- secrets that this region lacks --- */

static enum errc not_here_yet(struct op_context *context, const Redoubt__Group *group) {
    return err_set(context->err, ERR_UNAVAILABLE,
                   "%s has not received the current state of this secret from %s, the primary "
                   "region of its failover group. Try again, or call another member region.",
                   context->region, group->promised->region);
}

/* Returns OK unless this region knows that it still has to receive the name's state. */
static enum errc check_received(struct op_context *context, const Redoubt__Group *group,
                                const char *name) {
    AUTO(group_pending_release) Redoubt__GroupPending *pending = NULL;
    const enum errc code = view_group_pending(context->view, group->id, name, &pending);

    if (code != OK) {
        return err_default(context->err, code);
    }
    return pending != NULL || !group->has_copy || group->has_rewind_to
               ? not_here_yet(context, group)
               : OK;
}

static enum errc check_name(struct op_context *context, const char *account, const char *name,
                            const Redoubt__Secret *secret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(context->view, &groups);

    if (code != OK) {
        return err_default(context->err, code);
    }
    const Redoubt__Group *group = groups_find_secret(groups, account, name);
    const bool is_inside = group_role(group, context->region, secret) != GROUP_OUTSIDE;

    if (!is_signed_here(context) &&
        (!is_inside || group_find_member(group->config, context->signed_region) == NULL)) {
        return err_default(context->err, ERR_REGION_UNREACHABLE);
    }
    if (group_suspects(group, secret)) {
        return group != NULL ? not_here_yet(context, group)
                             : err_default(context->err, ERR_UNAVAILABLE);
    }
    return is_inside && secret == NULL ? check_received(context, group, name) : OK;
}

enum errc group_access_check(struct op_context *context, const char *secret_id,
                             const struct op_target *target, enum errc outcome) {
    const Redoubt__Secret *secret = target->secret;
    const char *account = owner_of(context, target);
    struct secret_id id;

    if (secret_id == NULL || (secret != NULL && secret->group == NULL && is_signed_here(context))) {
        return outcome;
    }
    if (outcome != OK &&
        (outcome != ERR_ACCESS_DENIED || strcmp(account, context->caller->account) != 0)) {
        return outcome;
    }
    if (secret_id_parse(secret_id, &id, NULL) != OK || strlen(id.name) > LIMIT_NAME) {
        return outcome;
    }
    const enum errc code = check_name(context, account, id.name, secret);

    return code != OK ? code : outcome;
}

enum errc group_access_not_found(struct op_context *context) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__Secret *secret = context->secret;
    enum errc code = OK;

    if (secret != NULL && secret->group != NULL) {
        code = view_groups(context->view, &groups);
    }
    const Redoubt__Group *group =
        groups != NULL ? groups_find_secret(groups, context->account, secret->name) : NULL;

    if (group != NULL) {
        code = check_received(context, group, secret->name);
    }
    return code != OK ? code : ERR_RESOURCE_NOT_FOUND;
}

const char *group_access_primary(struct op_context *context, const struct op_target *target) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    if (target->secret == NULL || target->secret->group == NULL ||
        view_groups(context->view, &groups) != OK) {
        return NULL;
    }
    const Redoubt__Group *group =
        groups_find_secret(groups, owner_of(context, target), target->secret->name);

    return group != NULL ? arena_strdup(context->arena, group->epoch->region) : NULL;
}

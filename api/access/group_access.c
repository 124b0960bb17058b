#include "api/access/group_access.h"

#include "model/partition.h"
#include "model/policy_evaluate.h"
#include "model/secret_id.h"
#include "storage/group_role.h"

#include <string.h>

/* The ARN of a secret that does not exist yet ends with this text. */
#define UNKNOWN_SUFFIX "-??????"
#define SECRET_ID_KEY  "secretsmanager:SecretId"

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

/* Returns `request` for the secret's ARN in `region`. The caller checks the arena. */
static struct policy_request request_in(const struct policy_request *request, const char *partition,
                                        const char *region, const char *account,
                                        const char *resource) {
    struct arena *arena = request->scratch;
    struct policy_request ret = *request;
    const struct policy_key *id = policy_request_key(request, SECRET_ID_KEY, strlen(SECRET_ID_KEY));

    ret.resource = arena_printf(arena, "arn:%s:secretsmanager:%s:%s:secret:%s", partition, region,
                                account, resource);
    struct policy_key *keys =
        id != NULL ? arena_alloc(arena, request->n_keys * sizeof(*keys)) : NULL;
    const char **value = keys != NULL ? arena_alloc(arena, sizeof(*value)) : NULL;
    if (value != NULL) {
        *value = ret.resource;
        memcpy(keys, request->keys, request->n_keys * sizeof(*keys));
        keys[id - request->keys] = (struct policy_key){.name = id->name, .values = value, .n = 1};
        ret.keys = keys;
    }
    return ret;
}

static bool any_singles_out(const struct policy *const *policies, size_t n,
                            const struct policy_request *named,
                            const struct policy_request *unnamed) {
    for (size_t i = 0; i < n; i++) {
        if (policies[i] != NULL && policy_singles_out(policies[i], named, unnamed)) {
            return true;
        }
    }
    return false;
}

/* `named` has the ARN in a member, and `unnamed` has an ARN without a region. */
static void find_denial(const struct access_policies *policies, const struct policy_request *named,
                        const struct policy_request *unnamed, struct access_decision *decision) {
    enum access_source source;

    if (any_singles_out(policies->identity, policies->n_identity, named, unnamed)) {
        source = ACCESS_BY_IDENTITY;
    } else if (any_singles_out(&policies->boundary, 1, named, unnamed)) {
        source = ACCESS_BY_BOUNDARY;
    } else if (any_singles_out(policies->session, policies->n_session, named, unnamed)) {
        source = ACCESS_BY_SESSION;
    } else if (any_singles_out(&policies->resource, 1, named, unnamed)) {
        source = ACCESS_BY_RESOURCE;
    } else {
        return;
    }
    *decision = (struct access_decision){.answer = ACCESS_DENIED, .source = source};
}

static bool has_deny(const struct policy *const *policies, size_t n) {
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; policies[i] != NULL && k < policies[i]->n_statements; k++) {
            if (policies[i]->statements[k].effect == POLICY_DENY) {
                return true;
            }
        }
    }
    return false;
}

static bool may_deny(const struct access_policies *policies) {
    return has_deny(policies->identity, policies->n_identity) || has_deny(&policies->boundary, 1) ||
           has_deny(policies->session, policies->n_session) || has_deny(&policies->resource, 1);
}

enum errc group_access_narrow(struct op_context *context, const struct op_target *target,
                              const struct access_policies *policies,
                              const struct policy_request *request,
                              struct access_decision *decision) {
    const char *resource = grouped_resource(context, target);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    if (resource == NULL || decision->answer == ACCESS_DENIED ||
        decision->answer == ACCESS_NO_MEMORY || !may_deny(policies)) {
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
    if (group == NULL) {
        return op_done(context);
    }
    struct policy_principal caller = *request->caller;
    struct policy_request bounded = *request;

    /* The NotPrincipal of a Deny does not exempt a caller who has a permissions boundary. */
    caller.has_boundary = policies->boundary != NULL && caller.kind != PRINCIPAL_ACCOUNT;
    bounded.caller = &caller;
    const struct policy_request unnamed =
        request_in(&bounded, partition_of_region(context->signed_region), "", account, resource);
    for (size_t i = 0; i < group->config->n_members; i++) {
        const char *region = group->config->members[i]->region;
        const struct policy_request named =
            request_in(&bounded, partition_of_region(region), region, account, resource);

        if (!context->arena->failed) {
            find_denial(policies, &named, &unnamed, decision);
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

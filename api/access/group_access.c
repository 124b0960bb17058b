#include "api/access/group_access.h"

#include "api/access/kms_key.h"
#include "model/partition.h"
#include "model/policy_evaluate.h"
#include "model/secret_id.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/related_keys.h"

#include <string.h>
#include <strings.h>

/* The ARN of a secret that does not exist yet ends with this text. */
#define UNKNOWN_SUFFIX "-??????"
#define SECRET_ID_KEY  "secretsmanager:SecretId"
#define REGION_KEY     "aws:RequestedRegion"
#define KEY_ID_KEY     "secretsmanager:KmsKeyId"
#define KEY_ARN_KEY    "secretsmanager:KmsKeyArn"

static bool is_signed_here(const struct op_context *context) {
    return strcmp(context->signed_region, context->region) == 0;
}

static const char *owner_of(const struct op_context *context, const struct op_target *target) {
    return target->account != NULL ? target->account : context->caller->account;
}

/* *ret is borrowed from *ret_owned, or from the context. */
static enum errc find_groups(struct op_context *context, Redoubt__Groups **ret_owned,
                             const Redoubt__Groups **ret) {
    const enum errc code =
        context->assumed_groups == NULL ? view_groups(context->view, ret_owned) : OK;

    *ret = context->assumed_groups != NULL ? context->assumed_groups : *ret_owned;
    return code == OK ? OK : err_default(context->err, code);
}

/* --- a Deny in another member region --- */

bool group_key_is_at_home(const Redoubt__Key *key, const char *region) {
    return key->group == NULL ||
           texts_are_equal(key->region != NULL ? key->region : key->group->origin, region);
}

/* A region in which the secret has existed by itself, or is being created, decides alone. */
static bool is_at_home(const Redoubt__GroupConfig *config, const Redoubt__Secret *secret,
                       const char *region) {
    const Redoubt__Grouped *grouped = secret != NULL ? secret->group : NULL;

    for (size_t i = 0; grouped != NULL && i < grouped->n_homes; i++) {
        if (strcmp(grouped->homes[i], region) == 0) {
            return true;
        }
    }
    return config->fixed_home != NULL && secret == NULL;
}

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

/* Returns `request` with this value for a condition key. The caller checks the arena. */
static struct policy_request with_key(const struct policy_request *request, const char *name,
                                      const char *text) {
    struct policy_request ret = *request;
    const struct policy_key *present = policy_request_key(request, name, strlen(name));
    const size_t place = present != NULL ? (size_t)(present - request->keys) : request->n_keys;
    struct policy_key *keys = arena_alloc(request->scratch, (request->n_keys + 1) * sizeof(*keys));
    const char **value = arena_alloc(request->scratch, sizeof(*value));

    if (keys != NULL && value != NULL) {
        *value = text;
        memcpy(keys, request->keys, request->n_keys * sizeof(*keys));
        keys[place] = (struct policy_key){.name = name, .values = value, .n = 1};
        ret.keys = keys;
        ret.n_keys += present == NULL ? 1 : 0;
    }
    return ret;
}

/* Returns `text` with the region `to` in place of `from`, if the text has that region. */
static const char *moved(struct arena *arena, const char *text, const char *from, const char *to) {
    const char *at = strstr(text, from);
    const char *result =
        at != NULL ? arena_printf(arena, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from))
                   : text;

    return result != NULL ? result : text;
}

/* Returns `request` with another region in the value of a condition key, if it has that key. */
static struct policy_request with_moved_key(const struct policy_request *request, const char *name,
                                            const char *from, const char *to) {
    const struct policy_key *key = policy_request_key(request, name, strlen(name));

    return key != NULL && key->n == 1
               ? with_key(request, name, moved(request->scratch, key->values[0], from, to))
               : *request;
}

/* Returns `request` for the secret's ARN in `region`. The caller checks the arena. */
static struct policy_request request_in(const struct policy_request *request, const char *partition,
                                        const char *region, const char *account,
                                        const char *resource) {
    const char *arn = arena_printf(request->scratch, "arn:%s:secretsmanager:%s:%s:secret:%s",
                                   partition, region, account, resource);
    const bool has_id = policy_request_key(request, SECRET_ID_KEY, strlen(SECRET_ID_KEY)) != NULL;
    struct policy_request ret = has_id ? with_key(request, SECRET_ID_KEY, arn) : *request;

    ret.resource = arn;
    return ret;
}

/* Returns true if the policy denies the request that `arg` describes. */
typedef bool denies_fn(const struct policy *policy, const void *arg);

static bool any_denies(const struct policy *const *policies, size_t n, denies_fn *denies,
                       const void *arg) {
    for (size_t i = 0; i < n; i++) {
        if (policies[i] != NULL && denies(policies[i], arg)) {
            return true;
        }
    }
    return false;
}

static void find_denial(const struct access_policies *policies, denies_fn *denies, const void *arg,
                        struct access_decision *decision) {
    enum access_source source;

    if (any_denies(policies->identity, policies->n_identity, denies, arg)) {
        source = ACCESS_BY_IDENTITY;
    } else if (any_denies(&policies->boundary, 1, denies, arg)) {
        source = ACCESS_BY_BOUNDARY;
    } else if (any_denies(policies->session, policies->n_session, denies, arg)) {
        source = ACCESS_BY_SESSION;
    } else if (any_denies(&policies->resource, 1, denies, arg)) {
        source = ACCESS_BY_RESOURCE;
    } else {
        return;
    }
    *decision = (struct access_decision){.answer = ACCESS_DENIED, .source = source};
}

/* `named` has the ARN in a member, and `unnamed` has an ARN without a region. */
struct in_member {
    struct policy_request named, unnamed;
};

static bool denies_in_member(const struct policy *policy, const void *arg) {
    const struct in_member *requests = arg;

    return policy_singles_out(policy, &requests->named, &requests->unnamed);
}

/* A request that is signed for another member, and names its KMS key by an alias. */
struct by_alias {
    const struct policy_request *request;
    const char *signed_region;
};

static bool names_key_by_alias(const struct policy_request *request) {
    const struct policy_key *key = policy_request_key(request, KEY_ID_KEY, strlen(KEY_ID_KEY));

    return key != NULL && key->n == 1 &&
           strncmp(group_key_short(key->values[0]), "alias/", strlen("alias/")) == 0;
}

/* The primary cannot know which key the alias names in the signed region. A Deny therefore applies
 * if it would apply to any key of that region that its conditions list. */
static bool denies_by_alias(const struct policy *policy, const void *arg) {
    const struct by_alias *asked = arg;

    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        for (size_t k = 0; statement->effect == POLICY_DENY && k < statement->n_conditions; k++) {
            const struct policy_condition *condition = &statement->conditions[k];
            const size_t n = strcasecmp(condition->key, KEY_ARN_KEY) == 0 ? condition->n_values : 0;
            for (size_t v = 0; v < n; v++) {
                const char *arn = condition->values[v].text;
                if (strstr(arn, asked->signed_region) == NULL && strpbrk(arn, "*?") == NULL) {
                    continue;
                }
                const struct policy_request named = with_key(asked->request, KEY_ARN_KEY, arn);
                if (policy_statement_speaks(policy, statement, &named)) {
                    return true;
                }
            }
        }
    }
    return false;
}

static bool is_unknown_key(const char *arn) {
    const char *id = arn != NULL ? strstr(arn, ":key/") : NULL;

    return id != NULL && strcmp(id, ":key/" GROUP_UNKNOWN_KEY) == 0;
}

/* Tries each key id that a Deny lists in place of the unknown id. */
static bool denies_some_key(const struct policy *policy, const void *arg) {
    const struct policy_request *request = arg;
    const int kept = (int)(strlen(request->resource) - strlen(GROUP_UNKNOWN_KEY));
    struct policy_request named = *request;

    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        for (size_t k = 0; statement->effect == POLICY_DENY && k < statement->resources.n; k++) {
            const char *id = strrchr(statement->resources.items[k], '/');

            named.resource = id == NULL ? NULL
                                        : arena_printf(request->scratch, "%.*s%s", kept,
                                                       request->resource, id + 1);
            if (named.resource != NULL && policy_statement_speaks(policy, statement, &named)) {
                return true;
            }
        }
    }
    return false;
}

static bool denies_request(const struct policy *policy, const void *request) {
    return policy_evaluate(policy, request).denies;
}

static bool is_write(const char *action) {
    static const char prefix[] = "secretsmanager:";
    const struct op *op = strncmp(action, prefix, strlen(prefix)) == 0
                              ? op_find(AWS_SECRETSMANAGER, action + strlen(prefix))
                              : NULL;

    return op != NULL && op->class == OP_WRITE;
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

/* The NotPrincipal of a Deny does not exempt a caller who has a permissions boundary. */
static struct policy_request bounded_by(const struct access_policies *policies,
                                        const struct policy_request *request,
                                        struct policy_principal *room) {
    struct policy_request bounded = *request;

    *room = *request->caller;
    room->has_boundary = policies->boundary != NULL && room->kind != PRINCIPAL_ACCOUNT;
    bounded.caller = room;
    return bounded;
}

/* Returns a request about a KMS key as it would be if it were signed for the region `to`. */
static struct policy_request key_request_in(const struct policy_request *request, const char *from,
                                            const char *to) {
    struct policy_request ret = with_moved_key(request, "kms:ViaService", from, to);

    ret = with_moved_key(&ret, "kms:EncryptionContext:SecretARN", from, to);
    ret.resource = moved(request->scratch, request->resource, from, to);
    return ret;
}

static enum errc narrow_to_key(struct op_context *context, const struct op_target *target,
                               const struct access_policies *policies,
                               const struct policy_request *request,
                               struct access_decision *decision) {
    AUTO(groups_release) Redoubt__Groups *stored = NULL;
    const Redoubt__Groups *groups = NULL;
    const enum errc code = find_groups(context, &stored, &groups);
    const Redoubt__Group *group = target->key != NULL
                                      ? groups_find_owner(groups, target->key)
                                      : groups_find_keys(groups, owner_of(context, target));
    const char *from = kms_client_region(context);
    struct policy_principal caller;
    const struct policy_request bounded = bounded_by(policies, request, &caller);

    if (group == NULL) {
        return code;
    }
    struct in_member requests = {.unnamed = key_request_in(&bounded, from, "")};

    for (size_t i = 0; i < group_count_names(group->config); i++) {
        requests.named = key_request_in(&bounded, from, group_name_at(group->config, i));
        if (!context->arena->failed) {
            find_denial(policies, denies_in_member, &requests, decision);
        }
    }
    return op_done(context);
}

/* Sets *ret to true if the request's KmsKeyId is one of the group's keys. */
static enum errc names_owned_key(struct op_context *context, const Redoubt__Group *group,
                                 const struct policy_request *request, bool *ret) {
    const struct policy_key *name = policy_request_key(request, KEY_ID_KEY, strlen(KEY_ID_KEY));
    AUTO(key_release) Redoubt__Key *key = NULL;
    const enum errc code = name != NULL && name->n == 1
                               ? view_common_key(context->view, group, name->values[0],
                                                 kms_client_region(context), &key)
                               : OK;

    *ret = key != NULL;
    return code == OK ? OK : err_default(context->err, code);
}

static enum errc narrow_in_group(struct op_context *context, const Redoubt__Group *group,
                                 const char *resource, const struct access_policies *policies,
                                 const struct policy_request *request,
                                 struct access_decision *decision) {
    const Redoubt__GroupConfig *config = group->config;
    const char *from = kms_client_region(context);
    struct policy_principal caller;
    const struct policy_request bounded = bounded_by(policies, request, &caller);
    struct in_member requests = {.unnamed = request_in(&bounded,
                                                       partition_of_region(context->signed_region),
                                                       "", config->account, resource)};
    bool has_owned_key = false;
    const enum errc code = names_owned_key(context, group, request, &has_owned_key);

    if (has_owned_key) {
        requests.unnamed = with_moved_key(&requests.unnamed, KEY_ARN_KEY, from, "");
    }
    for (size_t i = 0; i < group_count_names(config); i++) {
        const char *region = group_name_at(config, i);

        requests.named =
            request_in(&bounded, partition_of_region(region), region, config->account, resource);
        if (has_owned_key) {
            requests.named = with_moved_key(&requests.named, KEY_ARN_KEY, from, region);
        }
        if (!context->arena->failed) {
            find_denial(policies, denies_in_member, &requests, decision);
        }
    }
    /* The primary itself makes a more exact check, with its own key (authorize_as_primary). This
     * one lets every member predict the refusal. */
    if (config->fixed_home == NULL && strcmp(group->epoch->region, context->region) != 0 &&
        is_write(request->action)) {
        const struct policy_request there = with_key(&bounded, REGION_KEY, group->epoch->region);

        find_denial(policies, denies_request, &there, decision);
    }
    if (!is_signed_here(context) && !has_owned_key && names_key_by_alias(request)) {
        find_denial(policies, denies_by_alias, &(struct by_alias){&bounded, context->signed_region},
                    decision);
    }
    return code == OK ? op_done(context) : code;
}

enum errc group_access_narrow(struct op_context *context, const struct op_target *target,
                              const struct access_policies *policies,
                              const struct policy_request *request,
                              struct access_decision *decision) {
    const char *resource = grouped_resource(context, target);
    AUTO(groups_release) Redoubt__Groups *stored = NULL;
    const Redoubt__Groups *groups = NULL;

    if (target->key == NULL && is_unknown_key(target->arn)) {
        find_denial(policies, denies_some_key, request, decision);
        return op_done(context);
    }
    const bool is_key = target->key != NULL
                            ? !group_key_is_at_home(target->key, kms_client_region(context))
                            : target->is_group_key;

    if ((resource == NULL && !is_key) || decision->answer == ACCESS_DENIED ||
        decision->answer == ACCESS_NO_MEMORY || !may_deny(policies)) {
        return OK;
    }
    if (is_key) {
        return narrow_to_key(context, target, policies, request, decision);
    }
    const enum errc code = find_groups(context, &stored, &groups);
    if (code != OK || groups == NULL) {
        return code;
    }
    const char *account = owner_of(context, target);
    const char *name =
        target->secret != NULL
            ? target->secret->name
            : arena_strndup(context->arena, resource, strlen(resource) - strlen(UNKNOWN_SUFFIX));
    const Redoubt__Group *group = name != NULL ? groups_find_secret(groups, account, name) : NULL;

    return group != NULL && !is_at_home(group->config, target->secret, context->signed_region)
               ? narrow_in_group(context, group, resource, policies, request, decision)
               : op_done(context);
}

/* --- secrets that this region lacks --- */

static enum errc not_here_yet(struct op_context *context, const Redoubt__Group *group) {
    context->awaits_arrival = group->config->acks_majority && group->has_copy;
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
    if (pending == NULL && group->has_copy && !group->has_rewind_to) {
        return OK;
    }
    const enum errc refusal = not_here_yet(context, group);
    if (pending != NULL && pending->failure != 0) {
        context->awaits_arrival = false; /* the state arrives only when an operator has acted */
    }
    return refusal;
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
        (!is_inside || !group_has_name(group->config, context->signed_region))) {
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
    UNZEROED struct secret_id id;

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
    AUTO(groups_release) Redoubt__Groups *stored = NULL;
    const Redoubt__Groups *groups = NULL;

    if (target->secret == NULL || target->secret->group == NULL) {
        return NULL;
    }
    if (target->secret->group->n_homes > 0) {
        return target->secret->group->homes[0];
    }
    if (find_groups(context, &stored, &groups) != OK) {
        context->arena->failed = true; /* an absent key could get the request past a Deny */
        return NULL;
    }
    const Redoubt__Group *group =
        groups_find_secret(groups, owner_of(context, target), target->secret->name);

    return group == NULL ? NULL
                         : arena_strdup(context->arena, group->config->fixed_home != NULL
                                                            ? group->config->fixed_home
                                                            : group->epoch->region);
}

enum errc group_access_is_fixed(struct op_context *context, const char *account, const char *name,
                                bool *ret) {
    AUTO(groups_release) Redoubt__Groups *stored = NULL;
    const Redoubt__Groups *groups = NULL;
    const enum errc code = find_groups(context, &stored, &groups);
    const Redoubt__Group *group = name != NULL ? groups_find_secret(groups, account, name)
                                               : groups_find_keys(groups, account);

    *ret = group != NULL && group->config->fixed_home != NULL;
    return code;
}

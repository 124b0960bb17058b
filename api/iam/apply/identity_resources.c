/* Reconciles one user, group, role, instance profile, policy or provider with its entry in a
 * document (identity_plan.h). Removals run before additions, so that the additions fit within the
 * quotas. */
#include "api/access/user_groups.h"
#include "api/iam/apply/identity_steps.h"
#include "api/iam/iam_resources.h"
#include "model/partition.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { SESSION_SECONDS = 3600, OPERATION = 64 };

#define ARN_FORMAT      "arn:" PARTITION_OF_MOST ":iam::%s:policy%s%s"
#define PROVIDER_FORMAT "arn:" PARTITION_OF_MOST ":iam::%s:oidc-provider/%s"

#define MEMBERS         "path tags permissions_boundary policies attached"

/* How each kind of resource is created and named in IAM requests. */
static const struct kind {
    const char *members; /* the JSON members allowed in the document, separated by spaces */
    const char *create;
    const char *name;      /* the parameter that names the resource in the `create` request */
    const char *name_wire; /* the parameter that identifies the resource in other requests */
    const char *document;  /* the JSON member that holds the required policy, or NULL */
    const char *document_wire;
} kinds[DIRECTORY_KINDS] = {
    [DIRECTORY_USER] = {MEMBERS " groups", "CreateUser", "UserName", "UserName", NULL, NULL},
    [DIRECTORY_GROUP] = {"path policies attached", "CreateGroup", "GroupName", "GroupName", NULL,
                         NULL},
    [DIRECTORY_ROLE] = {MEMBERS " trust description max_session " ABSENT_MEMBER, "CreateRole",
                        "RoleName", "RoleName", "trust", "AssumeRolePolicyDocument"},
    [DIRECTORY_INSTANCE_PROFILE] = {"path tags role", "CreateInstanceProfile",
                                    "InstanceProfileName", "InstanceProfileName", NULL, NULL},
    [DIRECTORY_POLICY] = {"document path description tags", "CreatePolicy", "PolicyName",
                          "PolicyArn", "document", "PolicyDocument"},
    [DIRECTORY_OPEN_ID_PROVIDER] = {"client_ids thumbprints tags", "CreateOpenIDConnectProvider",
                                    "Url", "OpenIDConnectProviderArn", NULL, NULL},
};

/* The resource that is being reconciled. */
struct entry {
    struct identity_steps *steps;
    struct iam_resource is;
    bool is_changed;
};

/* Runs an IAM operation on the resource. A "*" in `operation` stands for the resource's kind, so
 * "Tag*" becomes "TagUser". Takes ownership of `request`, and adds the resource's name to it. */
static enum errc act(struct entry *entry, const char *operation, json_t *request) {
    const struct iam_resource *is = &entry->is;
    const size_t star = strcspn(operation, "*");
    char name[OPERATION];
    json_t *subject = is->kind == DIRECTORY_POLICY
                          ? json_sprintf(ARN_FORMAT, is->account, is->path, is->name)
                      : is->kind == DIRECTORY_OPEN_ID_PROVIDER
                          ? json_sprintf(PROVIDER_FORMAT, is->account, is->name)
                          : json_string(is->name);

    (void)snprintf(name, sizeof(name), "%.*s%s%s", (int)star, operation,
                   operation[star] != '\0' ? is->title : "",
                   operation[star] != '\0' ? operation + star + 1 : "");
    identity_put(entry->steps, request, kinds[is->kind].name_wire, subject);
    entry->is_changed = true;
    return identity_do(entry->steps, name, request);
}

/* --- path, description and tags --- */

static enum errc apply_path(struct entry *entry, const json_t *wanted) {
    const char *former = entry->is.path;
    const char *path;
    enum errc code = identity_text(entry->steps, wanted, "/", &path);

    if (code != OK || strcmp(path, former) == 0) {
        return code;
    }
    if (entry->is.kind == DIRECTORY_USER || entry->is.kind == DIRECTORY_GROUP) {
        return act(entry, "Update*", json_pack("{s:s}", "NewPath", path));
    }
    return identity_fail(entry->steps, ERR_INVALID_INPUT,
                         entry->is.kind == DIRECTORY_ROLE
                             ? "The path of a role cannot change; it is %s."
                         : entry->is.kind == DIRECTORY_POLICY
                             ? "The path of a policy cannot change; it is \"%.256s\"."
                             : "The path of an instance profile cannot change; it is %s.",
                         former);
}

static enum errc apply_description(struct entry *entry, const json_t *wanted) {
    const bool is_role = entry->is.kind == DIRECTORY_ROLE;
    const char *former =
        is_role ? entry->is.entry->role->description : entry->is.entry->policy->description;
    const char *text;
    enum errc code = identity_text(entry->steps, wanted, "", &text);

    former = former != NULL ? former : "";
    if (code != OK || strcmp(text, former) == 0) {
        return code;
    }
    return is_role ? act(entry, "UpdateRole", json_pack("{s:s}", "Description", text))
                   : identity_fail(entry->steps, ERR_INVALID_INPUT,
                                   "The description of a policy cannot change; it is \"%.256s\".",
                                   former);
}

static bool names_key(const json_t *wanted, const char *key) {
    const char *name;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)wanted, name, value) {
        if (strcasecmp(name, key) == 0) {
            return true;
        }
    }
    return false;
}

/* Appends new and changed tags to `set`, and the keys of unwanted tags to `remove`. */
static enum errc compare_tags(struct entry *entry, const json_t *wanted, json_t *set,
                              json_t *remove) {
    struct identity_steps *steps = entry->steps;
    Redoubt__Tag *const *tags = *entry->is.tags;
    const size_t n = *entry->is.n_tags;
    const char *key;
    json_t *value;

    if (!json_is_null(wanted) && !json_is_object(wanted)) {
        return identity_fail(steps, ERR_MALFORMED, "This must be an object.");
    }
    json_object_foreach((json_t *)(uintptr_t)wanted, key, value) {
        const size_t at = iam_tag_index(tags, n, key);
        size_t place = identity_enter(steps, key);
        const char *text = NULL;
        if (!json_is_null(value) && identity_text(steps, value, NULL, &text) != OK) {
            return ERR_MALFORMED;
        }
        identity_leave(steps, place);
        if (text == NULL && at < n) {
            identity_append(steps, remove, json_string(tags[at]->key));
        } else if (text != NULL && (at == n || strcmp(tags[at]->key, key) != 0 ||
                                    strcmp(tags[at]->value, text) != 0)) {
            identity_append(steps, set, json_pack("{s:s,s:s}", "Key", key, "Value", text));
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (json_is_null(wanted) || (steps->prunes && !names_key(wanted, tags[i]->key))) {
            identity_append(steps, remove, json_string(tags[i]->key));
        }
    }
    return OK;
}

static enum errc apply_tags(struct entry *entry, const json_t *wanted) {
    AUTO(json_text_release) json_t *set = json_array();
    AUTO(json_text_release) json_t *remove = json_array();
    enum errc code = compare_tags(entry, wanted, set, remove);

    if (code == OK && json_array_size(remove) > 0) {
        code = act(entry, "Untag*", json_pack("{s:O}", "TagKeys", remove));
    }
    if (code == OK && json_array_size(set) > 0) {
        code = act(entry, "Tag*", json_pack("{s:O}", "Tags", set));
    }
    return code;
}

/* --- managed policies --- */

static enum errc remove_version(struct entry *entry, size_t at) {
    const unsigned number = entry->is.entry->policy->versions[at]->number;

    return act(entry, "DeletePolicyVersion",
               json_pack("{s:o}", "VersionId", json_sprintf("v%u", number)));
}

/* If the policy already has the maximum number of versions, the oldest non-default version is
 * deleted to make room for the new one. */
static enum errc apply_document(struct entry *entry, const json_t *wanted) {
    const Redoubt__ManagedPolicy *policy = entry->is.entry->policy;
    json_t *text = NULL;
    size_t at = 0;
    enum errc code;

    while (policy->versions[at]->number != policy->default_version) {
        at++;
    }
    if (identity_is_document(wanted, policy->versions[at]->document)) {
        return OK;
    }
    code = identity_document(entry->steps, wanted, true, &text);
    if (code == OK && policy->n_versions >= LIMIT_POLICY_VERSIONS) {
        code = remove_version(entry, at == 0 ? 1 : 0);
    }
    if (code != OK) {
        json_decref(text);
        return code;
    }
    return act(entry, "CreatePolicyVersion",
               json_pack("{s:o,s:b}", "PolicyDocument", text, "SetAsDefault", 1));
}

/* --- permissions of users, groups and roles --- */

/* Converts a policy ARN, or the name of a policy of this account, to the ARN in its stored form.
 * The caller owns *ret. Fails with ERR_NO_SUCH_ENTITY for an unknown name. */
static enum errc policy_arn(struct identity_steps *steps, const char *text, json_t **ret) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    const char *rest = arn_behind_partition(text);
    enum errc code = OK;

    if (strchr(text, ':') != NULL) {
        *ret =
            rest != NULL ? json_sprintf("arn:" PARTITION_OF_MOST ":%s", rest) : json_string(text);
    } else {
        code = identity_find(steps, DIRECTORY_POLICY, text, &entry);
        if (code == OK && entry == NULL) {
            return identity_fail(steps, ERR_NO_SUCH_ENTITY,
                                 "Policy %s does not exist or is not attachable.", text);
        }
        *ret = code == OK ? json_sprintf(ARN_FORMAT, entry->policy->account, entry->policy->path,
                                         entry->policy->name)
                          : NULL;
    }
    return code == OK && *ret == NULL ? err_default(steps->err, ERR_NO_MEMORY) : code;
}

static enum errc apply_boundary(struct entry *entry, const json_t *wanted) {
    const char *former = entry->is.permissions->boundary;
    json_t *arn = NULL;
    const char *text = NULL;
    enum errc code;

    if (json_is_null(wanted)) {
        return former != NULL ? act(entry, "Delete*PermissionsBoundary", json_object()) : OK;
    }
    code = identity_text(entry->steps, wanted, NULL, &text);
    if (code == OK) {
        code = policy_arn(entry->steps, text, &arn);
    }
    if (code != OK || (former != NULL && strcmp(former, json_string_value(arn)) == 0)) {
        json_decref(arn);
        return code;
    }
    return act(entry, "Put*PermissionsBoundary", json_pack("{s:o}", "PermissionsBoundary", arn));
}

static const char *inline_document(const struct entry *entry, const char *name) {
    for (size_t i = 0; i < entry->is.permissions->n_inline_policies; i++) {
        if (strcmp(entry->is.permissions->inline_policies[i]->name, name) == 0) {
            return entry->is.permissions->inline_policies[i]->document;
        }
    }
    return NULL;
}

static enum errc apply_policies(struct entry *entry, const json_t *wanted) {
    const Redoubt__Permissions *permissions = entry->is.permissions;
    const char *name;
    json_t *document;
    enum errc code = OK;

    if (!json_is_null(wanted) && !json_is_object(wanted)) {
        return identity_fail(entry->steps, ERR_MALFORMED, "This must be an object.");
    }
    for (size_t i = 0; i < permissions->n_inline_policies && code == OK; i++) {
        const Redoubt__InlinePolicy *policy = permissions->inline_policies[i];
        const json_t *own = identity_wanted(entry->steps, wanted, policy->name);
        if (json_is_null(wanted) || (own != NULL && !identity_is_document(own, policy->document))) {
            code = act(entry, "Delete*Policy", json_pack("{s:s}", "PolicyName", policy->name));
        }
    }
    if (code != OK) {
        return code;
    }
    json_object_foreach((json_t *)(uintptr_t)wanted, name, document) {
        size_t place = identity_enter(entry->steps, name);
        json_t *text = NULL;
        if (!json_is_null(document) &&
            !identity_is_document(document, inline_document(entry, name))) {
            code = identity_document(entry->steps, document, true, &text);
            if (code == OK) {
                code = act(entry, "Put*Policy",
                           json_pack("{s:s,s:o}", "PolicyName", name, "PolicyDocument", text));
            }
            if (code != OK) {
                return code;
            }
        }
        identity_leave(entry->steps, place);
    }
    return OK;
}

static bool is_attached(const struct entry *entry, const char *arn) {
    for (size_t i = 0; i < entry->is.permissions->n_attached; i++) {
        if (strcmp(entry->is.permissions->attached[i], arn) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc apply_attached(struct entry *entry, const json_t *wanted) {
    AUTO(json_text_release) json_t *arns = json_object();
    const char *arn;
    json_t *value;
    size_t i;
    enum errc code = OK;

    if (!json_is_null(wanted) && !json_is_array(wanted)) {
        return identity_fail(entry->steps, ERR_MALFORMED,
                             "This must be a list of policy ARNs or names.");
    }
    json_array_foreach(wanted, i, value) {
        AUTO(json_text_release) json_t *meant = NULL;
        if (!json_is_string(value)) {
            return identity_fail(entry->steps, ERR_MALFORMED,
                                 "This must be a list of policy ARNs or names.");
        }
        code = policy_arn(entry->steps, json_string_value(value), &meant);
        if (code != OK) {
            return code;
        }
        identity_put(entry->steps, arns, json_string_value(meant), json_true());
    }
    for (i = 0; i < entry->is.permissions->n_attached && code == OK; i++) {
        const char *former = entry->is.permissions->attached[i];
        if (json_object_get(arns, former) == NULL) {
            code = act(entry, "Detach*Policy", json_pack("{s:s}", "PolicyArn", former));
        }
    }
    json_object_foreach(arns, arn, value) {
        if (code == OK && !is_attached(entry, arn)) {
            code = act(entry, "Attach*Policy", json_pack("{s:s}", "PolicyArn", arn));
        }
    }
    return code;
}

/* --- group memberships --- */

static bool has_name(const json_t *names, const char *name) {
    json_t *value;
    size_t i;

    json_array_foreach(names, i, value) {
        if (strcasecmp(json_string_value(value), name) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc groups_of(struct entry *entry, json_t *ret) {
    const Redoubt__User *user = entry->is.entry->user;
    enum errc code = OK;

    for (size_t i = 0; i < user->n_group_ids && code == OK; i++) {
        AUTO(identity_entry_release) Redoubt__DirectoryEntry *group = NULL;
        code = group_find_by_id(entry->steps->pending, entry->steps->ground->view,
                                user->group_ids[i], &group);
        if (group != NULL) {
            identity_append(entry->steps, ret, json_string(group->group->name));
        }
    }
    return code == OK ? OK : identity_fail(entry->steps, code, "%s", errc_sentence(code));
}

/* Runs `operation` for each group that is in `names` and not in `but`. */
static enum errc move(struct entry *entry, const char *operation, const json_t *names,
                      const json_t *but) {
    enum errc code = OK;
    json_t *name;
    size_t i;

    json_array_foreach(names, i, name) {
        if (code == OK && !has_name(but, json_string_value(name))) {
            code = act(entry, operation, json_pack("{s:O}", "GroupName", name));
        }
    }
    return code;
}

static enum errc apply_groups(struct entry *entry, const json_t *wanted) {
    AUTO(json_text_release) json_t *present = json_array();
    json_t *name;
    size_t i;
    enum errc code;

    if (!json_is_null(wanted) && !json_is_array(wanted)) {
        return identity_fail(entry->steps, ERR_MALFORMED, "This must be a list of group names.");
    }
    json_array_foreach(wanted, i, name) {
        if (!json_is_string(name)) {
            return identity_fail(entry->steps, ERR_MALFORMED,
                                 "This must be a list of group names.");
        }
    }
    code = groups_of(entry, present);
    if (code == OK) {
        code = move(entry, "RemoveUserFromGroup", present, wanted);
    }
    return code == OK ? move(entry, "AddUserToGroup", wanted, present) : code;
}

/* --- roles --- */

static enum errc apply_trust(struct entry *entry, const json_t *wanted) {
    json_t *text = NULL;
    enum errc code;

    if (identity_is_document(wanted, entry->is.entry->role->trust_policy)) {
        return OK;
    }
    code = identity_document(entry->steps, wanted, true, &text);
    return code == OK
               ? act(entry, "UpdateAssumeRolePolicy", json_pack("{s:o}", "PolicyDocument", text))
               : code;
}

static enum errc apply_session(struct entry *entry, const json_t *wanted) {
    json_int_t seconds = json_is_null(wanted) ? SESSION_SECONDS : json_integer_value(wanted);

    if (!json_is_null(wanted) && !json_is_integer(wanted)) {
        return identity_fail(entry->steps, ERR_MALFORMED, "This must be a number of seconds.");
    }
    return seconds == (json_int_t)entry->is.entry->role->max_session_seconds
               ? OK
               : act(entry, "UpdateRole", json_pack("{s:I}", "MaxSessionDuration", seconds));
}

/* --- instance profiles --- */

static enum errc apply_role(struct entry *entry, const json_t *wanted) {
    const char *former = entry->is.entry->instance_profile->role;
    const char *role;
    enum errc code = identity_text(entry->steps, wanted, "", &role);

    if (code != OK || strcasecmp(role, former != NULL ? former : "") == 0) {
        return code;
    }
    if (former != NULL) {
        code = act(entry, "RemoveRoleFromInstanceProfile", json_pack("{s:s}", "RoleName", former));
    }
    return code == OK && role[0] != '\0'
               ? act(entry, "AddRoleToInstanceProfile", json_pack("{s:s}", "RoleName", role))
               : code;
}

/* --- OpenID Connect providers --- */

static enum errc check_texts(struct entry *entry, const json_t *wanted) {
    bool is_good = json_is_null(wanted) || json_is_array(wanted);

    for (size_t i = 0; i < json_array_size(wanted); i++) {
        is_good = is_good && json_is_string(json_array_get(wanted, i));
    }
    return is_good ? OK
                   : identity_fail(entry->steps, ERR_MALFORMED, "This must be a list of strings.");
}

static enum errc apply_clients(struct entry *entry, const json_t *wanted) {
    const Redoubt__OpenIdProvider *provider = entry->is.entry->open_id_provider;
    enum errc code = check_texts(entry, wanted);

    for (size_t i = 0; code == OK && i < provider->n_client_ids; i++) {
        if (!json_text_is_listed(wanted, provider->client_ids[i])) {
            code = act(entry, "RemoveClientIDFrom*",
                       json_pack("{s:s}", "ClientID", provider->client_ids[i]));
        }
    }
    for (size_t i = 0; code == OK && i < json_array_size(wanted); i++) {
        const char *client = json_string_value(json_array_get(wanted, i));

        if (iam_text_index(provider->client_ids, provider->n_client_ids, client) ==
            provider->n_client_ids) {
            code = act(entry, "AddClientIDTo*", json_pack("{s:s}", "ClientID", client));
        }
    }
    return code;
}

static enum errc apply_thumbprints(struct entry *entry, const json_t *wanted) {
    const Redoubt__OpenIdProvider *provider = entry->is.entry->open_id_provider;
    AUTO(json_text_release)
    json_t *former = identity_texts(provider->thumbprints, provider->n_thumbprints);
    AUTO(json_text_release)
    json_t *list = json_is_null(wanted) ? json_array() : json_deep_copy(wanted);
    const enum errc code = check_texts(entry, wanted);

    return code != OK || json_equal(former, list) == 1
               ? code
               : act(entry, "Update*Thumbprint", json_pack("{s:O}", "ThumbprintList", list));
}

/* --- references to a group or role that is being deleted --- */

struct leaving {
    struct entry *from; /* the group or role */
    enum errc code;
};

/* Removes the user `before` from the group that is being deleted, or removes the role that is being
 * deleted from the instance profile `before`. Does nothing if the two are unrelated. `before` is
 * read again first, because earlier steps of the plan may have changed it. */
static bool let_go(void *arg, const char *name, const Redoubt__DirectoryEntry *before) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *now = NULL;
    struct leaving *leaving = arg;
    const struct iam_resource *from = &leaving->from->is;
    const bool is_group = from->kind == DIRECTORY_GROUP;
    bool is_in = false;

    (void)name;
    leaving->code =
        identity_find(leaving->from->steps, is_group ? DIRECTORY_USER : DIRECTORY_INSTANCE_PROFILE,
                      iam_resource_of(before).name, &now);
    for (size_t i = 0; is_group && now != NULL && i < now->user->n_group_ids; i++) {
        is_in = is_in || strcmp(now->user->group_ids[i], from->id) == 0;
    }
    if (!is_group && now != NULL && now->instance_profile->role != NULL) {
        is_in = strcasecmp(now->instance_profile->role, from->name) == 0;
    }
    if (leaving->code == OK && is_in) {
        leaving->code =
            act(leaving->from, is_group ? "RemoveUserFromGroup" : "RemoveRoleFromInstanceProfile",
                json_pack("{s:s}", is_group ? "UserName" : "InstanceProfileName",
                          iam_resource_of(now).name));
    }
    return leaving->code == OK;
}

static enum errc let_all_go(struct entry *entry) {
    const bool is_group = entry->is.kind == DIRECTORY_GROUP;
    struct leaving leaving = {.from = entry};
    struct directory_name prefix;
    enum errc code;

    if (is_group ? entry->is.entry->group->members == 0
                 : entry->is.entry->role->instance_profiles == 0) {
        return OK;
    }
    CHECK(directory_prefix(&prefix, is_group ? DIRECTORY_USER : DIRECTORY_INSTANCE_PROFILE,
                           entry->steps->account));
    code = view_each_directory_entry(entry->steps->ground->view, prefix.text, "", let_go, &leaving);
    return code == OK ? leaving.code : identity_fail(entry->steps, code, "%s", errc_sentence(code));
}

/* --- a whole resource --- */

enum {
    USERS = 1 << DIRECTORY_USER,
    ROLES = 1 << DIRECTORY_ROLE,
    POLICIES = 1 << DIRECTORY_POLICY,
    GROUPS = 1 << DIRECTORY_GROUP,
    PROFILES = 1 << DIRECTORY_INSTANCE_PROFILE,
    PROVIDERS = 1 << DIRECTORY_OPEN_ID_PROVIDER,
};

/* The members of an entry, in the order in which they are applied. */
static const struct member {
    const char *name;
    unsigned of;      /* the kinds of resources that have the member */
    bool has_default; /* IDENTITY_PRUNE resets the member if the document omits it. */
    enum errc (*apply)(struct entry *entry, const json_t *wanted);
} members[] = {
    {"path", USERS | GROUPS, true, apply_path},
    {"path", ROLES | PROFILES | POLICIES, false, apply_path},
    {"description", POLICIES, false, apply_description},
    {"document", POLICIES, false, apply_document},
    {"tags", USERS | ROLES | PROFILES | POLICIES | PROVIDERS, true, apply_tags},
    {"permissions_boundary", USERS | ROLES, true, apply_boundary},
    {"policies", USERS | GROUPS | ROLES, true, apply_policies},
    {"attached", USERS | GROUPS | ROLES, true, apply_attached},
    {"groups", USERS, true, apply_groups},
    {"role", PROFILES, true, apply_role},
    {"trust", ROLES, false, apply_trust},
    {"description", ROLES, true, apply_description},
    {"max_session", ROLES, true, apply_session},
    {"client_ids", PROVIDERS, true, apply_clients},
    {"thumbprints", PROVIDERS, true, apply_thumbprints},
};

/* A path or description that is not a string is ignored now, and refused later by change(). */
static enum errc create(struct identity_steps *steps, const struct kind *kind, const char *name,
                        const json_t *wanted) {
    const char *path = json_string_value(json_object_get(wanted, "path"));
    json_t *request =
        kind == &kinds[DIRECTORY_OPEN_ID_PROVIDER]
            ? json_pack("{s:s+}", kind->name, "https://", name)
            : json_pack("{s:s,s:s}", kind->name, name, "Path", path != NULL ? path : "/");
    json_t *text = NULL;

    if (kind->document != NULL) {
        size_t place = identity_enter(steps, kind->document);
        enum errc code =
            identity_document(steps, json_object_get(wanted, kind->document), true, &text);
        if (code != OK) {
            json_decref(request);
            return code;
        }
        identity_leave(steps, place);
        identity_put(steps, request, kind->document_wire, text);
    }
    text = json_object_get(wanted, "description");
    /* A policy's description can be set only when the policy is created. */
    if (kind == &kinds[DIRECTORY_POLICY] && json_is_string(text)) {
        identity_put(steps, request, "Description", json_string(json_string_value(text)));
    }
    return identity_do(steps, kind->create, request);
}

static enum errc change(struct entry *entry, const json_t *wanted, json_t *changed) {
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        const struct member *member = &members[i];
        const json_t *value = member->has_default
                                  ? identity_wanted(entry->steps, wanted, member->name)
                                  : json_object_get(wanted, member->name);
        size_t place = identity_enter(entry->steps, member->name);
        entry->is_changed = false;
        if (value != NULL && (member->of & (1U << entry->is.kind)) != 0) {
            enum errc code = member->apply(entry, value);
            if (code != OK) {
                return code;
            }
        }
        identity_leave(entry->steps, place);
        if (entry->is_changed) {
            identity_append(entry->steps, changed, json_string(member->name));
        }
    }
    return OK;
}

/* Removes the resource's policies, group memberships and ties to instance profiles. */
static enum errc untie(struct entry *entry) {
    enum errc code = OK;

    if (entry->is.kind == DIRECTORY_OPEN_ID_PROVIDER) {
        return OK;
    }
    if (entry->is.kind == DIRECTORY_INSTANCE_PROFILE) {
        return apply_role(entry, json_null());
    }
    if (entry->is.kind != DIRECTORY_POLICY) {
        code = apply_policies(entry, json_null());
        code = code == OK ? apply_attached(entry, json_null()) : code;
    }
    if (code == OK && entry->is.kind == DIRECTORY_USER) {
        code = apply_groups(entry, json_null());
    } else if (code == OK && entry->is.kind != DIRECTORY_POLICY) {
        code = let_all_go(entry);
    }
    return code;
}

/* IAM refuses to delete a resource that still has policies, versions or access keys, so these are
 * deleted first. */
static enum errc remove_entry(struct entry *entry) {
    const Redoubt__DirectoryEntry *from = entry->is.entry;
    const bool is_policy = entry->is.kind == DIRECTORY_POLICY;
    enum errc code = untie(entry);

    for (size_t i = 0; is_policy && i < from->policy->n_versions && code == OK; i++) {
        if (from->policy->versions[i]->number != from->policy->default_version) {
            code = remove_version(entry, i);
        }
    }
    for (size_t i = 0;
         entry->is.kind == DIRECTORY_USER && i < from->user->n_access_key_ids && code == OK; i++) {
        code = act(entry, "DeleteAccessKey",
                   json_pack("{s:s}", "AccessKeyId", from->user->access_key_ids[i]));
    }
    if (code == OK) {
        identity_note(entry->steps, "-", entry->is.word, entry->is.name, NULL);
        code = act(entry, "Delete*", json_object());
    }
    return code;
}

enum errc identity_apply(struct identity_steps *steps, enum directory_kind kind, const char *name,
                         const json_t *wanted) {
    AUTO(identity_entry_release) Redoubt__DirectoryEntry *from = NULL;
    Redoubt__Permissions none = REDOUBT__PERMISSIONS__INIT;
    struct entry entry = {.steps = steps};
    json_t *changed;
    bool is_new;
    enum errc code = identity_find(steps, kind, name, &from);

    if (code != OK || (json_is_null(wanted) && from == NULL)) {
        return code;
    }
    is_new = from == NULL;
    if (!json_is_null(wanted)) {
        code = identity_check(steps, wanted, kinds[kind].members);
    }
    if (code == OK && is_new && strstr(name, "://") != NULL) {
        code = identity_fail(steps, ERR_MALFORMED, "Write the name without https://.");
    }
    if (code == OK && is_new) {
        code = create(steps, &kinds[kind], name, wanted);
        if (code == OK) {
            code = identity_find(steps, kind, name, &from);
        }
    }
    if (code != OK) {
        return code;
    }
    entry.is = identity_resource_of(from);
    entry.is.entry = from;
    entry.is.permissions = entry.is.permissions != NULL ? entry.is.permissions : &none;
    if (json_is_null(wanted)) {
        return remove_entry(&entry);
    }
    changed = json_array();
    code = change(&entry, wanted, changed);
    identity_note(steps, is_new ? "+" : "~", entry.is.word, entry.is.name, changed);
    return code;
}

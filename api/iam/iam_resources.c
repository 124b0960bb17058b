#include "api/iam/iam_resources.h"

#include "api/access/authorize.h"
#include "api/access/open_id_provider.h"
#include "api/iam/iam_policies.h"
#include "model/partition.h"
#include "model/tags.h"

#include <string.h>
#include <strings.h>

#define PARTS(its_kind, its_word, its_title, of, ...)                                              \
    (struct iam_resource) {                                                                        \
        .kind = (its_kind), .word = (its_word), .title = (its_title), .account = (of)->account,    \
        .name = (of)->name, .path = (of)->path, .id = (of)->id,                                    \
        .created = op_time((of)->has_created_ms, (of)->created_ms), __VA_ARGS__                    \
    }
#define ITS_TAGS(of)        .tags = &(of)->tags, .n_tags = &(of)->n_tags
#define ITS_PERMISSIONS(of) .permissions = (of)->permissions

struct iam_resource iam_resource_of(const Redoubt__DirectoryEntry *entry) {
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER) {
        return PARTS(DIRECTORY_USER, "user", "User", entry->user, ITS_PERMISSIONS(entry->user),
                     ITS_TAGS(entry->user));
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        return PARTS(DIRECTORY_ROLE, "role", "Role", entry->role, ITS_PERMISSIONS(entry->role),
                     ITS_TAGS(entry->role));
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_POLICY) {
        return PARTS(DIRECTORY_POLICY, "policy", "Policy", entry->policy, ITS_TAGS(entry->policy));
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_GROUP) {
        return PARTS(DIRECTORY_GROUP, "group", "Group", entry->group,
                     ITS_PERMISSIONS(entry->group));
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE) {
        return PARTS(DIRECTORY_INSTANCE_PROFILE, "instance-profile", "InstanceProfile",
                     entry->instance_profile, ITS_TAGS(entry->instance_profile));
    }
    return (struct iam_resource){.kind = DIRECTORY_KINDS};
}

/* Returns the address of the entry's `permissions` field, or NULL if it has no such field. */
static Redoubt__Permissions **permissions_of(Redoubt__DirectoryEntry *entry) {
    return entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER    ? &entry->user->permissions
           : entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_GROUP ? &entry->group->permissions
           : entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE  ? &entry->role->permissions
                                                                    : NULL;
}

/* Fills in *ret from `entry`, which must be a writable copy. Allocates `permissions` if unset. */
static enum errc bring(struct op_context *context, struct iam_change *change,
                       Redoubt__DirectoryEntry *entry, struct iam_resource *ret) {
    Redoubt__Permissions **permissions = permissions_of(entry);

    *ret = iam_resource_of(entry);
    ret->entry = entry;
    ret->change = change;
    if (permissions == NULL || *permissions != NULL) {
        return OK;
    }
    ret->permissions = arena_alloc(context->arena, sizeof(*ret->permissions));
    if (ret->permissions == NULL) {
        return op_no_memory(context);
    }
    redoubt__permissions__init(ret->permissions);
    *permissions = ret->permissions;
    return OK;
}

/* Returns NULL if the request names no group, instance profile, user or role. */
static const char *name_in(const struct iam_request *in, enum directory_kind *ret) {
    *ret = in->group != NULL     ? DIRECTORY_GROUP
           : in->profile != NULL ? DIRECTORY_INSTANCE_PROFILE
           : in->user != NULL    ? DIRECTORY_USER
                                 : DIRECTORY_ROLE;
    return in->group != NULL     ? in->group
           : in->profile != NULL ? in->profile
           : in->user != NULL    ? in->user
                                 : in->role;
}

enum errc iam_find_named(struct op_context *context, struct iam_change *change,
                         enum directory_kind kind, const char *name, struct iam_resource *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_read(context, change, kind, name, &entry);

    if (code == OK && entry == NULL && kind == DIRECTORY_INSTANCE_PROFILE) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY, "Instance Profile %s cannot be found.",
                       name);
    }
    if (code == OK && entry == NULL) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY, "The %s with name %s cannot be found.",
                       kind == DIRECTORY_GROUP  ? "group"
                       : kind == DIRECTORY_USER ? "user"
                                                : "role",
                       name);
    }
    return code == OK ? bring(context, change, entry, ret) : code;
}

const char *iam_provider_arn(struct op_context *context, const char *url) {
    return iam_arn(context, context->account, "oidc-provider/", "", url);
}

/* Returns the URL in the ARN, or "" if the ARN does not name a provider in this account. */
static const char *provider_url(struct op_context *context, const char *arn) {
    const char *head = iam_provider_arn(context, "");
    const char *own = arn_behind_partition(arn);
    const char *wanted = head != NULL ? arn_behind_partition(head) : NULL;

    return own != NULL && wanted != NULL && strncmp(own, wanted, strlen(wanted)) == 0
               ? own + strlen(wanted)
               : "";
}

static enum errc find_provider(struct op_context *context, struct iam_change *change,
                               const char *arn, struct iam_resource *ret) {
    char id[OPEN_ID_PROVIDER_ID + 1];
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code;

    if (strstr(arn, ":oidc-provider/") == NULL) {
        return err_set(context->err, ERR_INVALID_INPUT, "Invalid ARN: %s", arn);
    }
    open_id_provider_id(provider_url(context, arn), id);
    code = iam_read(context, change, DIRECTORY_OPEN_ID_PROVIDER, id, &entry);
    if (code == OK && entry == NULL) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY,
                       "OpenIDConnect Provider not found for arn %s", arn);
    }
    if (code == OK) {
        *ret = (struct iam_resource){.kind = DIRECTORY_OPEN_ID_PROVIDER,
                                     .entry = entry,
                                     .change = change,
                                     ITS_TAGS(entry->open_id_provider)};
    }
    return code;
}

static enum errc find(struct op_context *context, struct iam_change *change,
                      const struct iam_request *in, struct iam_resource *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum directory_kind kind;
    const char *name = name_in(in, &kind);
    enum errc code;

    if (in->provider != NULL) {
        return find_provider(context, change, in->provider, ret);
    }
    if (name != NULL) {
        return iam_find_named(context, change, kind, name, ret);
    }
    code = iam_policy_find(context, change, in->arn, &entry);
    return code == OK ? bring(context, change, entry, ret) : code;
}

enum errc iam_find(struct op_context *context, const struct iam_request *in,
                   struct iam_resource *ret) {
    return find(context, NULL, in, ret);
}

enum errc iam_edit(struct op_context *context, const struct iam_request *in,
                   struct iam_resource *ret) {
    struct iam_change *change = iam_change_new(context);
    enum errc code = change != NULL ? find(context, change, in, ret) : op_no_memory(context);

    if (code == OK && ret->kind == DIRECTORY_POLICY && !iam_policy_is_own(ret->entry->policy)) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Policy %s is an AWS managed policy and cannot be changed.", in->arn);
    }
    return code;
}

enum errc iam_check_free(struct op_context *context, struct iam_change *change,
                         const struct iam_resource *resource, const char *name) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_read(context, change, resource->kind, name, &entry);

    if (code != OK || entry == NULL) {
        return code;
    }
    if (resource->kind == DIRECTORY_INSTANCE_PROFILE) {
        return err_set(context->err, ERR_ENTITY_EXISTS, "Instance Profile %s already exists.",
                       name);
    }
    return resource->kind == DIRECTORY_POLICY
               ? err_set(context->err, ERR_ENTITY_EXISTS,
                         "A policy called %s already exists. Duplicate names are not allowed.",
                         name)
               : err_set(context->err, ERR_ENTITY_EXISTS, "%s with name %s already exists.",
                         resource->title, name);
}

enum errc iam_create(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct iam_resource *ret) {
    struct iam_change *change = iam_change_new(context);
    Redoubt__DirectoryEntry *copy = context->arena->failed ? NULL : iam_copy(context, entry);
    enum errc code = copy != NULL ? bring(context, change, copy, ret) : op_no_memory(context);

    return code == OK ? iam_check_free(context, change, ret, ret->name) : code;
}

enum errc iam_save(struct op_context *context, const struct iam_resource *resource,
                   struct op_command *ret) {
    iam_put(resource->change, resource->entry);
    return iam_propose(context, resource->change, resource->entry, ret);
}

enum errc iam_remove(struct op_context *context, const struct iam_resource *resource,
                     struct op_command *ret) {
    iam_delete(resource->change, resource->entry);
    return iam_propose(context, resource->change, NULL, ret);
}

size_t iam_tag_index(Redoubt__Tag *const *tags, size_t n, const char *key) {
    size_t i = 0;

    while (i < n && strcasecmp(tags[i]->key, key) != 0) {
        i++;
    }
    return i;
}

static enum errc check_tags(struct op_context *context, const struct op_tag *tags, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (tag_key_is_reserved(tags[i].key)) {
            return err_set(context->err, ERR_INVALID_INPUT,
                           "Tag keys beginning with aws: are reserved for system use.");
        }
        for (size_t k = 0; k < i; k++) {
            if (strcasecmp(tags[i].key, tags[k].key) == 0) {
                return err_set(context->err, ERR_INVALID_INPUT,
                               "Duplicate tag keys found. Please note that Tag keys are case "
                               "insensitive.");
            }
        }
    }
    return OK;
}

enum errc iam_add_tags(struct op_context *context, const struct shape_list *tags,
                       const struct iam_resource *resource) {
    const struct op_tag *added = tags->items;
    enum errc code = check_tags(context, added, tags->n);

    for (size_t i = 0; i < tags->n && code == OK; i++) {
        size_t *n = resource->n_tags;
        size_t at = iam_tag_index(*resource->tags, *n, added[i].key);
        Redoubt__Tag **grown = iam_with_room(context, *resource->tags, *n);
        if (at == LIMIT_IAM_TAGS) {
            return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                           "The number of tags has reached the maximum limit of %d.",
                           LIMIT_IAM_TAGS);
        }
        if (grown == NULL) {
            return op_no_memory(context);
        }
        grown[at] = op_new_tag(context->arena, added[i].key, added[i].value);
        *resource->tags = grown;
        *n += at == *n ? 1 : 0;
        code = op_done(context);
    }
    return code;
}

void iam_remove_tags(const struct str_list *keys, const struct iam_resource *resource) {
    Redoubt__Tag **tags = *resource->tags;
    size_t *n = resource->n_tags;

    for (size_t i = 0; i < keys->n; i++) {
        const size_t at = iam_tag_index(tags, *n, keys->items[i]);
        if (at < *n) {
            iam_drop(tags, n, at);
        }
    }
}

static enum errc count_boundary(struct op_context *context, struct iam_change *change,
                                const char *arn, int by) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_policy_find(context, change, arn, &entry);

    if (code == ERR_NO_SUCH_ENTITY) {
        return err_set(context->err, code, "Scope ARN: %s does not exist or is not attachable.",
                       arn);
    }
    if (code == OK && iam_policy_is_own(entry->policy)) {
        entry->policy->has_boundaries = true;
        entry->policy->boundaries += (uint32_t)by;
        iam_put(change, entry);
    }
    return code;
}

enum errc iam_set_boundary(struct op_context *context, const struct iam_resource *resource,
                           const char *arn) {
    const char *former = resource->permissions->boundary;
    enum errc code = OK;

    if (former != NULL && arn != NULL && arn_is_same(former, arn)) {
        return OK;
    }
    if (former != NULL) {
        code = count_boundary(context, resource->change, former, -1);
    }
    if (arn != NULL && code == OK) {
        code = count_boundary(context, resource->change, arn, 1);
        code = code == OK ? iam_check_policy_known(context, arn) : code;
    }
    resource->permissions->boundary = arn != NULL ? iam_arn_stored(context, arn) : NULL;
    return code;
}

/* Builds the ARN from the request alone, whether or not the resource exists. */
enum errc iam_target_new(struct op_context *context, const void *in_any, struct op_target *ret) {
    static const char *const words[DIRECTORY_KINDS] = {
        [DIRECTORY_GROUP] = "group",
        [DIRECTORY_INSTANCE_PROFILE] = "instance-profile",
        [DIRECTORY_USER] = "user",
        [DIRECTORY_ROLE] = "role",
    };
    const struct iam_request *in = in_any;
    const char *path = in->path != NULL ? in->path : "/";
    enum directory_kind kind;
    const char *name = name_in(in, &kind);

    ret->arn = name != NULL ? iam_arn(context, context->account, words[kind], path, name)
               : in->policy_name != NULL
                   ? iam_arn(context, context->account, "policy", path, in->policy_name)
                   : in->arn;
    return op_done(context);
}

static void target_of(struct op_context *context, const struct iam_resource *resource,
                      struct op_target *ret) {
    ret->arn = iam_arn(context, resource->account, resource->word, resource->path, resource->name);
    if (resource->tags != NULL) {
        ret->tags = *resource->tags;
        ret->n_tags = *resource->n_tags;
    }
    ret->boundary = resource->permissions != NULL ? resource->permissions->boundary : NULL;
}

static enum errc provider_target(struct op_context *context, const char *arn,
                                 struct op_target *ret) {
    struct iam_resource provider;
    const enum errc code = find_provider(context, NULL, arn, &provider);

    ret->arn = arn;
    if (code == OK) {
        ret->tags = *provider.tags;
        ret->n_tags = *provider.n_tags;
    }
    return code == ERR_NO_SUCH_ENTITY || code == ERR_INVALID_INPUT ? OK : code;
}

enum errc iam_target(struct op_context *context, const void *in_any, struct op_target *ret) {
    const struct iam_request *in = in_any;
    struct iam_request named = {.group = in->group,
                                .profile = in->profile,
                                .user = in->user,
                                .role = in->role,
                                .arn = in->arn};
    struct iam_resource resource;
    enum directory_kind kind;
    enum errc code;

    if (in->provider != NULL) {
        return provider_target(context, in->provider, ret);
    }
    if (name_in(&named, &kind) == NULL && named.arn == NULL) {
        if (context->caller->kind != CALLER_USER) { /* the root user or a role session */
            ret->arn = context->caller->arn;
            return OK;
        }
        named.user = context->caller->name;
    }
    code = iam_find(context, &named, &resource);
    if (code == ERR_NO_SUCH_ENTITY || code == ERR_INVALID_INPUT) {
        return iam_target_new(context, &named, ret);
    }
    if (code != OK) {
        return code;
    }
    target_of(context, &resource, ret);
    if (resource.kind == DIRECTORY_POLICY) {
        ret->arn = in->arn;
    }
    return op_done(context);
}

enum errc iam_may_become(struct op_context *context, const struct iam_request *in,
                         const struct iam_resource *resource) {
    struct iam_resource other = *resource;
    struct access_question question = {
        .action = context->op->iam_action, .shape = context->op->in, .in = in};

    other.path = in->path != NULL ? in->path : other.path;
    other.name = in->new_name != NULL ? in->new_name : other.name;
    target_of(context, &other, &question.target);
    return question.target.arn != NULL ? authorize(context, &question) : op_no_memory(context);
}

enum errc iam_may_pass(struct op_context *context, const struct iam_resource *role) {
    struct access_question question = {.action = "iam:PassRole"};

    target_of(context, role, &question.target);
    return question.target.arn != NULL ? authorize(context, &question) : op_no_memory(context);
}

/* A common view of users, groups, roles, instance profiles and managed policies, with the steps
 * that their operations share. Worker threads; see iam_directory.h. */
#ifndef API_IAM_IAM_RESOURCES_H
#define API_IAM_IAM_RESOURCES_H

#include "api/iam/iam_directory.h"

/* Points into a directory entry, so that the entry can be read and modified in place. */
struct iam_resource {
    enum directory_kind kind;
    const char *word;  /* the resource type as spelled in an ARN, such as "user" */
    const char *title; /* the resource type as spelled in a message, such as "User" */
    const char *account;
    const char *name;
    const char *path;
    const char *id;
    struct opt_int created;
    Redoubt__Permissions *permissions; /* NULL if the resource type cannot have policies */
    Redoubt__Tag ***tags;              /* NULL if the resource type cannot have tags */
    size_t *n_tags;
    Redoubt__DirectoryEntry *entry;
    struct iam_change *change; /* the change that will modify the entry; NULL for a read */
};

/* Returns a view that borrows from `entry`. The view's own `entry` and `change` fields are NULL.
 * Its `kind` is DIRECTORY_KINDS if the entry is not a resource, for example an access key. */
struct iam_resource iam_resource_of(const Redoubt__DirectoryEntry *entry);

/* Finds the resource that the request names, for reading. For a user, group or role,
 * ret->permissions is never NULL. For an OpenID Connect provider, only `kind`, `entry`, `change`
 * and the tags are set. Errors: ERR_NO_SUCH_ENTITY, and ERR_INVALID_INPUT for a malformed ARN. */
MUSTCHECK enum errc iam_find(struct op_context *context, const struct iam_request *in,
                             struct iam_resource *ret);
/* Like iam_find, but for modifying the resource: also sets ret->change. Fails with
 * ERR_ACCESS_DENIED for an AWS managed policy. */
MUSTCHECK enum errc iam_edit(struct op_context *context, const struct iam_request *in,
                             struct iam_resource *ret);
/* Finds a user, group, role or instance profile, or fails with ERR_NO_SUCH_ENTITY. `change` may be
 * NULL. */
MUSTCHECK enum errc iam_find_named(struct op_context *context, struct iam_change *change,
                                   enum directory_kind kind, const char *name,
                                   struct iam_resource *ret);
/* Returns the ARN of the account's OpenID Connect provider. `url` has no "https://". */
const char *iam_provider_arn(struct op_context *context, const char *url);

/* Sets the members that every new user, group, role, instance profile and policy has. */
#define IAM_SET_IDENTITY(context, message, its_name, its_path, id_prefix)                          \
    do {                                                                                           \
        (message).account = op_lend((context)->account);                                           \
        (message).name = op_lend(its_name);                                                        \
        (message).path = op_lend((its_path) != NULL ? (its_path) : "/");                           \
        (message).id = op_new_id(context, id_prefix, 17);                                          \
        (message).has_created_ms = true;                                                           \
        (message).created_ms = (context)->now_ms;                                                  \
    } while (0)

/* Starts a change that creates a copy of `entry`. Error: ERR_ENTITY_EXISTS. */
MUSTCHECK enum errc iam_create(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                               struct iam_resource *ret);
/* Each of these functions builds the command that an op_prepare_fn returns; see iam_propose for the
 * errors. iam_save stores the modified entry, and also puts it in op_context.made for the reply.
 * iam_remove deletes the entry. */
MUSTCHECK enum errc iam_save(struct op_context *context, const struct iam_resource *resource,
                             struct op_command *ret);
MUSTCHECK enum errc iam_remove(struct op_context *context, const struct iam_resource *resource,
                               struct op_command *ret);

/* Fails with ERR_ENTITY_EXISTS if a resource of the same kind already has this name. */
MUSTCHECK enum errc iam_check_free(struct op_context *context, struct iam_change *change,
                                   const struct iam_resource *resource, const char *name);
/* Adds tags or replaces their values. Errors: ERR_INVALID_INPUT, ERR_IAM_LIMIT_EXCEEDED. */
MUSTCHECK enum errc iam_add_tags(struct op_context *context, const struct shape_list *tags,
                                 const struct iam_resource *resource);
/* Ignores keys that the resource does not have. */
void iam_remove_tags(const struct str_list *keys, const struct iam_resource *resource);
/* Returns the index of the tag with this key, ignoring case, or `n` if there is none. */
size_t iam_tag_index(Redoubt__Tag *const *tags, size_t n, const char *key);
/* Sets the boundary of a user or role, or removes it if `arn` is NULL. Updates the usage counts of
 * the old and the new boundary policy. Errors: ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT. */
MUSTCHECK enum errc iam_set_boundary(struct op_context *context,
                                     const struct iam_resource *resource, const char *arn);

/* The authorization target of an operation that creates a resource. */
op_target_fn iam_target_new;
/* Checks that the caller is also authorized for the ARN that the resource will have after a change
 * of name or path. Error: ERR_ACCESS_DENIED. */
MUSTCHECK enum errc iam_may_become(struct op_context *context, const struct iam_request *in,
                                   const struct iam_resource *resource);
/* Checks that the caller has iam:PassRole for the role. Error: ERR_ACCESS_DENIED. */
MUSTCHECK enum errc iam_may_pass(struct op_context *context, const struct iam_resource *role);

/* Sets ret->last_use, unless this region cannot be sure when the role was last used. */
MUSTCHECK enum errc iam_role_last_used(struct op_context *context,
                                       const Redoubt__DirectoryEntry *role, struct iam_entity *ret);

#endif

/* IAM users and roles. A user signs requests with its own access keys. A role is assumed for a
 * limited time by the principals that its trust policy allows. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"
#include "storage/directory_seal.h"

#include <string.h>
#include <strings.h>

enum { SESSION_SECONDS = 3600 };

static enum errc create(struct op_context *context, const struct iam_request *in,
                        const Redoubt__DirectoryEntry *entry, struct op_command *ret) {
    struct iam_resource resource;
    enum errc code = iam_create(context, entry, &resource);

    if (code == OK) {
        code = iam_add_tags(context, &in->tags, &resource);
    }
    if (code == OK) {
        code = iam_set_boundary(context, &resource, in->boundary);
    }
    return code == OK ? iam_save(context, &resource, ret) : code;
}

static enum errc create_user(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__User user = REDOUBT__USER__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    IAM_SET_IDENTITY(context, user, in->user, in->path, "AIDA");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    return create(context, in, &entry, ret);
}

static enum errc create_role(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__Role role = REDOUBT__ROLE__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    enum errc code = iam_check_document(context, POLICY_OF_ROLE, in->document, LIMIT_TRUST_POLICY,
                                        "ACLSizePerRole");

    if (code != OK) {
        return code;
    }
    IAM_SET_IDENTITY(context, role, in->role, in->path, "AROA");
    role.trust_policy = op_lend(in->document);
    role.description = op_lend(in->description);
    role.has_max_session_seconds = true;
    role.max_session_seconds =
        in->max_session.present ? (uint32_t)in->max_session.value : SESSION_SECONDS;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ROLE;
    entry.role = &role;
    return create(context, in, &entry, ret);
}

const struct op op_iam_create_user = IAM_OP(
    "CreateUser", "Create a user", .class = OP_WRITE,
    .iam_besides = BESIDES({.action = "iam:TagUser", .member = "Tags"}), .target = iam_target_new,
    .in = IAM_IN(IAM_PATH("Path", &iam_path_rule), IAM_USER(F_REQ, 64), IAM_BOUNDARY(F_NONE),
                 IAM_TAGS(F_NONE)),
    .out = IAM_OUT_ONE("User", &iam_user_shape),
    .errors =
        ERRS(ERR_IAM_LIMIT_EXCEEDED, ERR_ENTITY_EXISTS, ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT),
    .prepare = create_user, .reply = iam_reply_entry);
/* AWS shows MaxSessionDuration only when the role is read. */
static enum errc reply_new_role(struct op_context *context, const void *in,
                                const Redoubt__Result *result, void *out) {
    const enum errc code = iam_reply_entry(context, in, result, out);

    if (code == OK) {
        struct iam_entity *role = ((struct iam_reply *)out)->entity;

        role->max_session.present = false;
    }
    return code;
}

const struct op op_iam_create_role = IAM_OP(
    "CreateRole", "Create a role", .class = OP_WRITE,
    .iam_besides = BESIDES({.action = "iam:TagRole", .member = "Tags"}), .target = iam_target_new,
    .in =
        IAM_IN(IAM_PATH("Path", &iam_path_rule), IAM_ROLE, IAM_DOCUMENT("AssumeRolePolicyDocument"),
               IAM_DESCRIPTION(F_NONE, &iam_description_rule), IAM_MAX_SESSION,
               IAM_BOUNDARY(F_NONE), IAM_TAGS(F_NONE), IAM_REFUSED("MaxSigninSessionDuration")),
    .out = IAM_OUT_ONE("Role", &iam_role_shape),
    .errors = ERRS(ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT, ERR_ENTITY_EXISTS,
                   ERR_IAM_MALFORMED_POLICY, ERR_NO_SUCH_ENTITY),
    .prepare = create_role, .reply = reply_new_role);

/* An account that is defined in the credentials file has no creation date. This function finds a
 * substitute: the creation date of the region or, failing that, of the root key. */
static enum errc read_beginning(struct op_context *context, struct opt_int *ret) {
    Redoubt__Region *region = NULL;
    Redoubt__Root *root = NULL;
    enum errc code = view_region(context->view, &region);

    if (code == OK) {
        code = view_root(context->view, &root);
    }
    if (region != NULL && region->has_began_ms) {
        *ret = op_time(true, region->began_ms);
    } else if (root != NULL) {
        *ret = op_time(root->has_since_ms, root->since_ms);
    }
    redoubt__region__free_unpacked(region, NULL);
    redoubt__root__free_unpacked(root, NULL);
    return code == OK ? OK : err_default(context->err, code);
}

/* Like AWS, GetUser describes the root user as a user without a name. */
static enum errc get_root(struct op_context *context, struct iam_reply *out) {
    struct iam_entity *user = arena_alloc(context->arena, sizeof(*user));
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_read(context, NULL, DIRECTORY_ACCOUNT, context->account, &entry);

    if (code != OK || user == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    user->path = "/";
    user->id = context->caller->user_id;
    user->arn = context->caller->arn;
    out->entity = user;
    if (entry != NULL) {
        user->created = op_time(entry->account->has_created_ms, entry->account->created_ms);
        return OK;
    }
    return read_beginning(context, &user->created);
}

static enum errc get_user(struct op_context *context, const void *in_any, void *out) {
    const struct iam_request *in = in_any;

    if (in->user != NULL) {
        return iam_get(context, in, out);
    }
    if (context->caller->kind == CALLER_ROOT) {
        return get_root(context, out);
    }
    if (context->caller->kind == CALLER_ROLE) {
        return err_set(context->err, ERR_VALIDATION,
                       "Must specify userName when calling with non-User credentials");
    }
    return iam_get(context, &(struct iam_request){.user = context->caller->name}, out);
}

const struct op op_iam_get_user =
    IAM_READ("GetUser", "A user, or the caller", get_user, IAM_IN(IAM_USER(F_NONE, 128)),
             IAM_OUT_ONE("User", &iam_user_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_get_role =
    IAM_READ("GetRole", "A role with its trust policy", iam_get, IAM_IN(IAM_ROLE),
             IAM_OUT_ONE("Role", &iam_role_shape), ERR_NO_SUCH_ENTITY);

/* Re-encrypts an access key's secret for a renamed user, because newer feature levels bind the
 * ciphertext to the user's name. Older levels re-encrypt too: changing the ciphertext invalidates
 * any concurrent re-encryption (the OWN_SEAL command) that still uses the old name. */
static enum errc rename_key(struct op_context *context, Redoubt__DirectoryEntry *key, char *user) {
    ProtobufCBinaryData *stored = &key->access_key->secret;
    struct secret value = {NULL, 0};
    struct buf sealed;
    unsigned level = 0;
    enum errc code = directory_secret_open(context->keyring, key, &value);

    key->access_key->user = user;
    if (code == ERR_CRYPTO) {
        return OK; /* the secret cannot be decrypted, so the key was already unusable */
    }
    buf_init(&sealed, stored->len);
    code = code == OK ? view_level(context->view, &level) : code;
    code = code == OK ? directory_secret_seal(context->keyring, level, key, &value, &sealed) : code;
    if (code == OK) {
        stored->data = arena_alloc(context->arena, sealed.len);
        code = stored->data != NULL ? OK : ERR_NO_MEMORY;
    }
    if (code == OK) {
        memcpy(stored->data, sealed.data, sealed.len);
    }
    buf_fini(&sealed);
    secret_fini(&value);
    return code == OK ? OK : err_default(context->err, code);
}

/* Updates the user name that is stored in each of the user's access keys. */
static enum errc rename_keys(struct op_context *context, struct iam_change *change,
                             const Redoubt__User *user) {
    enum errc code = OK;

    for (size_t i = 0; i < user->n_access_key_ids && code == OK; i++) {
        Redoubt__DirectoryEntry *key = NULL;
        code = iam_read(context, change, DIRECTORY_ACCESS_KEY, user->access_key_ids[i], &key);
        if (code == OK && key != NULL) {
            code = rename_key(context, key, user->name);
            iam_put(change, key);
        }
    }
    return code;
}

static enum errc rename_user(struct op_context *context, const struct iam_resource *user,
                             const char *name) {
    enum errc code = OK;

    if (strcasecmp(user->name, name) != 0) {
        code = iam_check_free(context, user->change, user, name);
        iam_delete(user->change, user->entry);
    }
    user->entry->user->name = op_lend(name);
    return code == OK ? rename_keys(context, user->change, user->entry->user) : code;
}

/* A renamed user keeps its keys, policies and groups. */
static enum errc update_user(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource user;
    enum errc code = iam_edit(context, in, &user);

    if (code == OK) {
        code = iam_may_become(context, in, &user);
    }
    if (code == OK && in->path != NULL) {
        user.entry->user->path = op_lend(in->path);
    }
    if (code == OK && in->new_name != NULL) {
        code = rename_user(context, &user, in->new_name);
    }
    return code == OK ? iam_save(context, &user, ret) : code;
}

static enum errc update_role(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource role;
    enum errc code = iam_edit(context, in, &role);

    if (code != OK) {
        return code;
    }
    if (in->description != NULL) {
        role.entry->role->description = op_lend(in->description);
    }
    if (in->max_session.present) {
        role.entry->role->has_max_session_seconds = true;
        role.entry->role->max_session_seconds = (uint32_t)in->max_session.value;
    }
    return iam_save(context, &role, ret);
}

static enum errc update_trust(struct op_context *context, const void *in_any,
                              struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource role;
    enum errc code = iam_edit(context, in, &role);

    if (code == OK) {
        code = iam_check_document(context, POLICY_OF_ROLE, in->document, LIMIT_TRUST_POLICY,
                                  "ACLSizePerRole");
    }
    if (code != OK) {
        return code;
    }
    role.entry->role->trust_policy = op_lend(in->document);
    return iam_save(context, &role, ret);
}

const struct op op_iam_update_user =
    IAM_WRITE("UpdateUser", "Change the name or path of a user", update_user,
              IAM_IN(IAM_USER(F_REQ, 128), IAM_PATH("NewPath", &iam_path_rule),
                     IAM_TEXT(new_name, "NewUserName", F_NONE, 1, 64, &iam_name_rule)),
              ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_ENTITY_EXISTS);
const struct op op_iam_update_role =
    IAM_OP("UpdateRole", "Change the description of a role, or how long its sessions may last",
           .class = OP_WRITE, .target = iam_target,
           .in = IAM_IN(IAM_ROLE, IAM_DESCRIPTION(F_NONE, &iam_description_rule), IAM_MAX_SESSION,
                        IAM_REFUSED("MaxSigninSessionDuration"),
                        IAM_REFUSED("ResetMaxSigninSessionDuration")),
           .out = &op_nothing_shape, /* SDKs require an empty result element */
           .errors = ERRS(ERR_NO_SUCH_ENTITY), .prepare = update_role);
const struct op op_iam_update_role_description = IAM_OP(
    "UpdateRoleDescription", "Change the description of a role", .class = OP_WRITE,
    .target = iam_target, .in = IAM_IN(IAM_ROLE, IAM_DESCRIPTION(F_REQ, &iam_description_rule)),
    .out = IAM_OUT_ONE("Role", &iam_role_shape), .errors = ERRS(ERR_NO_SUCH_ENTITY),
    .prepare = update_role, .reply = iam_reply_entry);
const struct op op_iam_update_assume_role_policy =
    IAM_WRITE("UpdateAssumeRolePolicy", "Change who may assume a role", update_trust,
              IAM_IN(IAM_ROLE, IAM_DOCUMENT("PolicyDocument")), ERR_NO_SUCH_ENTITY,
              ERR_IAM_MALFORMED_POLICY, ERR_IAM_LIMIT_EXCEEDED);

static enum errc delete_entity(struct op_context *context, const void *in, struct op_command *ret) {
    const char *to_do = NULL;
    struct iam_resource resource;
    enum errc code = iam_edit(context, in, &resource);

    if (code != OK) {
        return code;
    }
    if (resource.kind == DIRECTORY_USER && resource.entry->user->n_access_key_ids > 0) {
        to_do = "delete access keys";
    } else if (resource.kind == DIRECTORY_USER && resource.entry->user->n_group_ids > 0) {
        to_do = "remove users from group";
    } else if (resource.kind == DIRECTORY_ROLE && resource.entry->role->instance_profiles > 0) {
        to_do = "remove roles from instance profile";
    } else if (resource.permissions->n_attached > 0) {
        to_do = "detach all policies";
    } else if (resource.permissions->n_inline_policies > 0) {
        to_do = "delete policies";
    }
    if (to_do != NULL) {
        return err_set(context->err, ERR_DELETE_CONFLICT, "Cannot delete entity, must %s first.",
                       to_do);
    }
    code = iam_set_boundary(context, &resource, NULL);
    return code == OK ? iam_remove(context, &resource, ret) : code;
}

const struct op op_iam_delete_user =
    IAM_WRITE("DeleteUser", "Delete a user that has no access keys, policies or groups",
              delete_entity, IAM_IN(IAM_USER(F_REQ, 128)), ERR_NO_SUCH_ENTITY, ERR_DELETE_CONFLICT);
const struct op op_iam_delete_role =
    IAM_WRITE("DeleteRole", "Delete a role that has no policies and is in no instance profile",
              delete_entity, IAM_IN(IAM_ROLE), ERR_NO_SUCH_ENTITY, ERR_DELETE_CONFLICT);

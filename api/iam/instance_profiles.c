/* Instance profiles, through which an EC2 instance gets a role. Redoubt only stores them, because
 * many clients create a profile together with each role. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

#include <string.h>
#include <strings.h>

static bool is_wanted(const void *request, const Redoubt__DirectoryEntry *entry) {
    const struct iam_request *in = request;
    const Redoubt__InstanceProfile *profile = entry->instance_profile;
    const char *prefix = in->path_prefix != NULL ? in->path_prefix : "";

    return strncmp(profile->path, prefix, strlen(prefix)) == 0 &&
           (in->role == NULL ||
            (profile->role != NULL && strcasecmp(profile->role, in->role) == 0));
}

static enum errc list(struct op_context *context, const void *in_any, void *out) {
    const struct iam_request *in = in_any;
    const struct iam_listing profiles = {.kind = DIRECTORY_INSTANCE_PROFILE,
                                         .after = in->marker,
                                         .max = iam_max_items(in),
                                         .is_wanted = is_wanted,
                                         .arg = in};

    return iam_list(context, &profiles, out);
}

/* Skips the scan of the profiles if the role is in none of them, which is the usual case. */
static enum errc list_of_role(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct iam_resource role;
    enum errc code = iam_find(context, in, &role);

    if (code != OK || role.entry->role->instance_profiles > 0) {
        return code == OK ? list(context, in, out) : code;
    }
    out->list.present = true;
    out->is_truncated.present = true;
    return OK;
}

const struct op op_iam_get_instance_profile = IAM_READ(
    "GetInstanceProfile", "An instance profile with its role", iam_get, IAM_IN(IAM_PROFILE),
    IAM_OUT_ONE("InstanceProfile", &iam_profile_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_instance_profiles = IAM_OP(
    "ListInstanceProfiles", "Instance profiles of the account", .class = OP_READ,
    .in = IAM_IN(IAM_PATH_PREFIX(&iam_path_prefix_rule), IAM_PAGE),
    .out = IAM_OUT_LIST("InstanceProfiles", &iam_profile_shape), .errors = ERRS_NONE, .read = list);
const struct op op_iam_list_instance_profiles_for_role =
    IAM_READ("ListInstanceProfilesForRole", "Instance profiles that a role is in", list_of_role,
             IAM_IN(IAM_ROLE, IAM_PAGE), IAM_OUT_LIST("InstanceProfiles", &iam_profile_shape),
             ERR_NO_SUCH_ENTITY);

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__InstanceProfile profile = REDOUBT__INSTANCE_PROFILE__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct iam_resource made;
    enum errc code;

    IAM_SET_IDENTITY(context, profile, in->profile, in->path, "AIPA");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE;
    entry.instance_profile = &profile;
    code = iam_create(context, &entry, &made);
    if (code == OK) {
        code = iam_add_tags(context, &in->tags, &made);
    }
    return code == OK ? iam_save(context, &made, ret) : code;
}

static enum errc delete_profile(struct op_context *context, const void *in,
                                struct op_command *ret) {
    struct iam_resource profile;
    enum errc code = iam_edit(context, in, &profile);

    if (code == OK && profile.entry->instance_profile->role != NULL) {
        return err_set(context->err, ERR_DELETE_CONFLICT,
                       "Cannot delete entity, must remove roles from instance profile first.");
    }
    return code == OK ? iam_remove(context, &profile, ret) : code;
}

const struct op op_iam_create_instance_profile =
    IAM_OP("CreateInstanceProfile", "Create an instance profile; it is stored but has no effect",
           .class = OP_WRITE,
           .iam_besides = BESIDES({.action = "iam:TagInstanceProfile", .member = "Tags"}),
           .target = iam_target_new,
           .in = IAM_IN(IAM_PROFILE, IAM_PATH("Path", &iam_path_rule), IAM_TAGS(F_NONE)),
           .out = IAM_OUT_ONE("InstanceProfile", &iam_profile_shape),
           .errors = ERRS(ERR_ENTITY_EXISTS, ERR_INVALID_INPUT, ERR_IAM_LIMIT_EXCEEDED),
           .prepare = create, .reply = iam_reply_entry);
const struct op op_iam_delete_instance_profile = IAM_WRITE(
    "DeleteInstanceProfile", "Delete an instance profile that has no role", delete_profile,
    IAM_IN(IAM_PROFILE), ERR_NO_SUCH_ENTITY, ERR_DELETE_CONFLICT, ERR_IAM_LIMIT_EXCEEDED);

/* Stores the profile and adds `by` to the role's profile count, which DeleteRole checks. */
static enum errc save(struct op_context *context, const struct iam_resource *profile,
                      const struct iam_resource *role, int by, struct op_command *ret) {
    role->entry->role->has_instance_profiles = true;
    role->entry->role->instance_profiles += (uint32_t)by;
    iam_put(profile->change, role->entry);
    return iam_save(context, profile, ret);
}

static enum errc add_role(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource profile, role;
    enum errc code = iam_edit(context, in, &profile);

    if (code == OK) {
        code = iam_find_named(context, profile.change, DIRECTORY_ROLE, in->role, &role);
    }
    if (code == OK) {
        code = iam_may_pass(context, &role);
    }
    if (code != OK) {
        return code;
    }
    if (profile.entry->instance_profile->role != NULL) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "Cannot exceed quota for InstanceSessionsPerInstanceProfile: 1");
    }
    profile.entry->instance_profile->role = role.entry->role->name;
    return save(context, &profile, &role, 1, ret);
}

static enum errc remove_role(struct op_context *context, const void *in_any,
                             struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource profile, role;
    enum errc code = iam_edit(context, in, &profile);
    const char *its;

    if (code == OK) {
        code = iam_find_named(context, profile.change, DIRECTORY_ROLE, in->role, &role);
    }
    if (code != OK) {
        return code;
    }
    its = profile.entry->instance_profile->role;
    if (its == NULL || strcasecmp(its, in->role) != 0) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY, "The role with name %s cannot be found.",
                       in->role);
    }
    profile.entry->instance_profile->role = NULL;
    return save(context, &profile, &role, -1, ret);
}

const struct op op_iam_add_role_to_instance_profile = IAM_WRITE(
    "AddRoleToInstanceProfile", "Add a role to an instance profile", add_role,
    IAM_IN(IAM_PROFILE, IAM_ROLE), ERR_NO_SUCH_ENTITY, ERR_ENTITY_EXISTS, ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_remove_role_from_instance_profile = IAM_WRITE(
    "RemoveRoleFromInstanceProfile", "Remove the role from an instance profile", remove_role,
    IAM_IN(IAM_PROFILE, IAM_ROLE), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED);

/* Attaches managed policies to users, groups and roles. Each change also updates the policy's
 * attachment count, which DeletePolicy checks so that a policy in use cannot be deleted. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_resources.h"
#include "model/partition.h"

#include <string.h>

static size_t attached_index(const Redoubt__Permissions *permissions, const char *arn) {
    size_t i = 0;

    while (i < permissions->n_attached && !arn_is_same(permissions->attached[i], arn)) {
        i++;
    }
    return i;
}

static enum errc save(struct op_context *context, const struct iam_resource *resource,
                      Redoubt__DirectoryEntry *policy, int by, struct op_command *ret) {
    if (iam_policy_is_own(policy->policy)) {
        policy->policy->has_attachments = true;
        policy->policy->attachments += (uint32_t)by;
        iam_put(resource->change, policy);
    }
    return iam_save(context, resource, ret);
}

static enum errc attach(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__DirectoryEntry *policy = NULL;
    Redoubt__Permissions *permissions;
    struct iam_resource to;
    enum errc code = iam_edit(context, in, &to);

    if (code != OK) {
        return code;
    }
    code = iam_policy_find(context, to.change, in->arn, &policy);
    if (code != OK) {
        return code != ERR_NO_SUCH_ENTITY
                   ? code
                   : err_set(context->err, code, "Policy %s does not exist or is not attachable.",
                             in->arn);
    }
    permissions = to.permissions;
    if (attached_index(permissions, in->arn) < permissions->n_attached) { /* already attached */
        return iam_propose(context, to.change, NULL, ret);
    }
    if (permissions->n_attached == LIMIT_ATTACHED_POLICIES) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "Cannot exceed quota for PoliciesPer%s: %d", to.title,
                       LIMIT_ATTACHED_POLICIES);
    }
    code = iam_check_policy_known(context, in->arn);
    if (code != OK) {
        return code;
    }
    permissions->attached = iam_with_room(context, permissions->attached, permissions->n_attached);
    if (permissions->attached == NULL) {
        return op_no_memory(context);
    }
    permissions->attached[permissions->n_attached++] = iam_arn_stored(context, in->arn);
    return save(context, &to, policy, 1, ret);
}

static enum errc detach(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__DirectoryEntry *policy = NULL;
    Redoubt__Permissions *permissions;
    struct iam_resource from;
    enum errc code = iam_edit(context, in, &from);
    size_t at;

    if (code == OK) {
        code = iam_policy_find(context, from.change, in->arn, &policy);
    }
    if (code != OK) {
        return code;
    }
    permissions = from.permissions;
    at = attached_index(permissions, in->arn);
    if (at == permissions->n_attached) {
        return err_set(context->err, ERR_NO_SUCH_ENTITY, "Policy %s was not found.", in->arn);
    }
    iam_drop(permissions->attached, &permissions->n_attached, at);
    return save(context, &from, policy, -1, ret);
}

/* The path starts at the first '/' of arn:PARTITION:iam::ACCOUNT:policy/PATH/NAME. */
static bool is_below(const char *arn, const char *path_prefix) {
    return path_prefix == NULL || strncmp(strchr(arn, '/'), path_prefix, strlen(path_prefix)) == 0;
}

/* Lists the policies in the order in which they were attached. */
static enum errc list(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    struct iam_resource of;
    struct iam_span span = {.n = 0};
    struct iam_entity *items;
    size_t n = 0;
    enum errc code = iam_find(context, in, &of);

    if (code != OK) {
        return code;
    }
    items = arena_alloc(context->arena, (of.permissions->n_attached + 1) * sizeof(*items));
    if (items == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < of.permissions->n_attached; i++) {
        const char *arn = of.permissions->attached[i];
        if (is_below(arn, in->path_prefix)) {
            items[n++] = (struct iam_entity){.name = strrchr(arn, '/') + 1,
                                             .arn = iam_arn_shown(context, arn)};
        }
    }
    code = iam_span(context, in, n, out, &span);
    out->list = (struct shape_list){.present = true, .items = items + span.from, .n = span.n};
    return code == OK ? op_done(context) : code;
}

const struct op op_iam_attach_user_policy =
    IAM_WRITE("AttachUserPolicy", "Attach a managed policy to a user", attach,
              IAM_IN(IAM_USER(F_REQ, 64), IAM_ARN), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED,
              ERR_INVALID_INPUT);
const struct op op_iam_attach_group_policy = IAM_WRITE(
    "AttachGroupPolicy", "Attach a managed policy to a group", attach, IAM_IN(IAM_GROUP, IAM_ARN),
    ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT);
const struct op op_iam_attach_role_policy = IAM_WRITE(
    "AttachRolePolicy", "Attach a managed policy to a role", attach, IAM_IN(IAM_ROLE, IAM_ARN),
    ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT);
const struct op op_iam_detach_user_policy =
    IAM_WRITE("DetachUserPolicy", "Detach a managed policy from a user", detach,
              IAM_IN(IAM_USER(F_REQ, 64), IAM_ARN), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_detach_group_policy = IAM_WRITE(
    "DetachGroupPolicy", "Detach a managed policy from a group", detach, IAM_IN(IAM_GROUP, IAM_ARN),
    ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_INVALID_INPUT);
const struct op op_iam_detach_role_policy =
    IAM_WRITE("DetachRolePolicy", "Detach a managed policy from a role", detach,
              IAM_IN(IAM_ROLE, IAM_ARN), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_list_attached_user_policies =
    IAM_READ("ListAttachedUserPolicies", "Managed policies that are attached to a user", list,
             IAM_IN(IAM_USER(F_REQ, 64), IAM_PATH_PREFIX(&iam_policy_path_rule), IAM_PAGE),
             IAM_OUT_LIST("AttachedPolicies", &iam_attached_shape), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_attached_group_policies = IAM_READ(
    "ListAttachedGroupPolicies", "Managed policies that are attached to a group", list,
    IAM_IN(IAM_GROUP, IAM_PATH_PREFIX(&iam_policy_path_rule), IAM_PAGE),
    IAM_OUT_LIST("AttachedPolicies", &iam_attached_shape), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_list_attached_role_policies =
    IAM_READ("ListAttachedRolePolicies", "Managed policies that are attached to a role", list,
             IAM_IN(IAM_ROLE, IAM_PATH_PREFIX(&iam_policy_path_rule), IAM_PAGE),
             IAM_OUT_LIST("AttachedPolicies", &iam_attached_shape), ERR_NO_SUCH_ENTITY);

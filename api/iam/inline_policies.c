/* Inline policies, which belong to a single user, group or role. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

#include <string.h>

/* Returns the index of `name` in the sorted inline policies, or the index at which to insert it.
 * *ret is set to whether the policy exists. */
static size_t index_of(const Redoubt__Permissions *permissions, const char *name, bool *ret) {
    size_t i = 0;

    while (i < permissions->n_inline_policies &&
           strcmp(permissions->inline_policies[i]->name, name) < 0) {
        i++;
    }
    *ret = i < permissions->n_inline_policies &&
           strcmp(permissions->inline_policies[i]->name, name) == 0;
    return i;
}

static enum errc not_found(struct op_context *context, const struct iam_resource *of,
                           const char *name) {
    return err_set(context->err, ERR_NO_SUCH_ENTITY, "The %s policy with name %s cannot be found.",
                   of->word, name);
}

static enum errc check_size(struct op_context *context, const struct iam_resource *of) {
    const size_t max = of->kind == DIRECTORY_USER    ? LIMIT_USER_POLICIES
                       : of->kind == DIRECTORY_GROUP ? LIMIT_GROUP_POLICIES
                                                     : LIMIT_ROLE_POLICIES;
    size_t size = 0;

    for (size_t i = 0; i < of->permissions->n_inline_policies; i++) {
        size += iam_document_size(of->permissions->inline_policies[i]->document);
    }
    return size <= max ? OK
                       : err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                                 "Maximum policy size of %zu bytes exceeded for %s %s", max,
                                 of->word, of->name);
}

static enum errc add(struct op_context *context, Redoubt__Permissions *permissions,
                     const struct iam_request *in) {
    bool is_there;
    size_t at = index_of(permissions, in->policy_name, &is_there);
    size_t n = permissions->n_inline_policies;
    Redoubt__InlinePolicy **policies = iam_with_room(context, permissions->inline_policies, n);
    Redoubt__InlinePolicy *policy = arena_alloc(context->arena, sizeof(*policy));

    if (policies == NULL || policy == NULL) {
        return op_no_memory(context);
    }
    redoubt__inline_policy__init(policy);
    policy->name = op_lend(in->policy_name);
    policy->document = op_lend(in->document);
    if (!is_there) {
        memmove(&policies[at + 1], &policies[at], (n - at) * sizeof(*policies));
        permissions->n_inline_policies++;
    }
    policies[at] = policy;
    permissions->inline_policies = policies;
    return op_done(context);
}

/* Adds a policy, or replaces the policy with the same name. */
static enum errc put(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource of;
    enum errc code = iam_edit(context, in, &of);

    if (code == OK) { /* check_size limits the combined size, so one document needs no limit */
        code = iam_check_document(context, POLICY_OF_IDENTITY, in->document, SIZE_MAX, "");
    }
    if (code == OK) {
        code = add(context, of.permissions, in);
    }
    if (code == OK) {
        code = check_size(context, &of);
    }
    return code == OK ? iam_save(context, &of, ret) : code;
}

static enum errc delete_policy(struct op_context *context, const void *in_any,
                               struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__Permissions *permissions;
    struct iam_resource of;
    enum errc code = iam_edit(context, in, &of);
    bool is_there;
    size_t at;

    if (code != OK) {
        return code;
    }
    permissions = of.permissions;
    at = index_of(permissions, in->policy_name, &is_there);
    if (!is_there) {
        return not_found(context, &of, in->policy_name);
    }
    iam_drop(permissions->inline_policies, &permissions->n_inline_policies, at);
    return iam_save(context, &of, ret);
}

static enum errc get(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    struct iam_resource of;
    enum errc code = iam_find(context, in, &of);
    bool is_there;
    size_t at;

    if (code != OK) {
        return code;
    }
    at = index_of(of.permissions, in->policy_name, &is_there);
    if (!is_there) {
        return not_found(context, &of, in->policy_name);
    }
    out->name = of.name;
    out->policy_name = of.permissions->inline_policies[at]->name;
    out->document = iam_document_out(context, of.permissions->inline_policies[at]->document);
    return op_done(context);
}

static enum errc list(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct iam_resource of;
    struct iam_span span;
    enum errc code = iam_find(context, in, &of);

    if (code == OK) {
        code = iam_span(context, in, of.permissions->n_inline_policies, out, &span);
    }
    if (code != OK) {
        return code;
    }
    out->names = (struct str_list){.present = true,
                                   .items = arena_alloc(context->arena, span.n * sizeof(char *)),
                                   .n = span.n};
    for (size_t i = 0; out->names.items != NULL && i < span.n; i++) {
        out->names.items[i] = of.permissions->inline_policies[span.from + i]->name;
    }
    return op_done(context);
}

const struct op op_iam_put_user_policy =
    IAM_WRITE("PutUserPolicy", "Give a user an inline policy", put,
              IAM_IN(IAM_USER(F_REQ, 128), IAM_POLICY_NAME, IAM_DOCUMENT("PolicyDocument")),
              ERR_IAM_LIMIT_EXCEEDED, ERR_IAM_MALFORMED_POLICY, ERR_NO_SUCH_ENTITY);
const struct op op_iam_put_group_policy =
    IAM_WRITE("PutGroupPolicy", "Give a group an inline policy", put,
              IAM_IN(IAM_GROUP, IAM_POLICY_NAME, IAM_DOCUMENT("PolicyDocument")),
              ERR_IAM_LIMIT_EXCEEDED, ERR_IAM_MALFORMED_POLICY, ERR_NO_SUCH_ENTITY);
const struct op op_iam_put_role_policy =
    IAM_WRITE("PutRolePolicy", "Give a role an inline policy", put,
              IAM_IN(IAM_ROLE, IAM_POLICY_NAME, IAM_DOCUMENT("PolicyDocument")),
              ERR_IAM_LIMIT_EXCEEDED, ERR_IAM_MALFORMED_POLICY, ERR_NO_SUCH_ENTITY);
const struct op op_iam_delete_user_policy =
    IAM_WRITE("DeleteUserPolicy", "Remove an inline policy from a user", delete_policy,
              IAM_IN(IAM_USER(F_REQ, 128), IAM_POLICY_NAME), ERR_NO_SUCH_ENTITY);
const struct op op_iam_delete_group_policy =
    IAM_WRITE("DeleteGroupPolicy", "Remove an inline policy from a group", delete_policy,
              IAM_IN(IAM_GROUP, IAM_POLICY_NAME), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_delete_role_policy =
    IAM_WRITE("DeleteRolePolicy", "Remove an inline policy from a role", delete_policy,
              IAM_IN(IAM_ROLE, IAM_POLICY_NAME), ERR_NO_SUCH_ENTITY);

#define OUT(of)                                                                                    \
    IAM_OUT(IAM_ANSWER(STR, name, of, NULL), IAM_ANSWER(STR, policy_name, "PolicyName", NULL),     \
            IAM_ANSWER(STR, document, "PolicyDocument", NULL))

const struct op op_iam_get_user_policy =
    IAM_READ("GetUserPolicy", "An inline policy of a user", get,
             IAM_IN(IAM_USER(F_REQ, 128), IAM_POLICY_NAME), OUT("UserName"), ERR_NO_SUCH_ENTITY);
const struct op op_iam_get_group_policy =
    IAM_READ("GetGroupPolicy", "An inline policy of a group", get,
             IAM_IN(IAM_GROUP, IAM_POLICY_NAME), OUT("GroupName"), ERR_NO_SUCH_ENTITY);
const struct op op_iam_get_role_policy =
    IAM_READ("GetRolePolicy", "An inline policy of a role", get, IAM_IN(IAM_ROLE, IAM_POLICY_NAME),
             OUT("RoleName"), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_user_policies = IAM_READ(
    "ListUserPolicies", "Names of the inline policies of a user", list,
    IAM_IN(IAM_USER(F_REQ, 128), IAM_PAGE), IAM_OUT_NAMES("PolicyNames"), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_group_policies =
    IAM_READ("ListGroupPolicies", "Names of the inline policies of a group", list,
             IAM_IN(IAM_GROUP, IAM_PAGE), IAM_OUT_NAMES("PolicyNames"), ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_role_policies =
    IAM_READ("ListRolePolicies", "Names of the inline policies of a role", list,
             IAM_IN(IAM_ROLE, IAM_PAGE), IAM_OUT_NAMES("PolicyNames"), ERR_NO_SUCH_ENTITY);

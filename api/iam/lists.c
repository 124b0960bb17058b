/* Lists an account's users, groups, roles or managed policies in name order.
 *
 * ListPolicies returns the AWS managed policies after the account's own. The pagination Marker is
 * the last name listed, or "aws/INDEX" once the listing has reached the AWS policies. */
#include "api/iam/aws_policy_uses.h"
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"
#include "model/aws_policies.h"

#include <stdlib.h>
#include <string.h>

#define OF_AWS "aws/"

static bool is_wanted(const void *request, const Redoubt__DirectoryEntry *entry) {
    const struct iam_request *in = request;
    const char *path = iam_resource_of(entry).path;
    /* `policy` is valid only for ListPolicies. Other operations never dereference it, because they
     * do not accept the filters `usage` and `only_attached`. */
    const Redoubt__ManagedPolicy *policy = entry->policy;

    if (in->path_prefix != NULL && strncmp(path, in->path_prefix, strlen(in->path_prefix)) != 0) {
        return false;
    }
    if (in->usage != NULL &&
        (strcmp(in->usage, "PermissionsBoundary") == 0 ? policy->boundaries == 0
                                                       : policy->attachments == 0)) {
        return false;
    }
    return !in->only_attached.value || policy->attachments > 0 || policy->boundaries > 0;
}

static bool is_at_aws(const struct iam_request *in) {
    return in->marker != NULL && strncmp(in->marker, OF_AWS, strlen(OF_AWS)) == 0;
}

static enum errc show_of_aws(struct op_context *context, const struct iam_request *in,
                             const struct aws_policy_uses *uses, struct iam_reply *out) {
    const size_t from = is_at_aws(in) ? strtoul(in->marker + strlen(OF_AWS), NULL, 10) : 0;
    struct iam_entity *items = out->list.items;
    enum errc code = OK;

    for (size_t i = from; i < aws_policies_len && code == OK; i++) {
        Redoubt__DirectoryEntry *entry = NULL;
        const char *arn =
            arena_printf(context->arena, "%s%s", AWS_POLICY_ARN, aws_policies[i].name);
        if (out->list.n == iam_max_items(in)) {
            out->marker = arena_printf(context->arena, "%s%zu", OF_AWS, i);
            break;
        }
        code = arn != NULL ? iam_policy_find(context, NULL, arn, &entry) : op_no_memory(context);
        if (code == OK) {
            aws_policy_uses_fill(uses, arn, entry->policy);
        }
        if (code == OK && is_wanted(in, entry)) {
            iam_entry_out(context, entry, true, &items[out->list.n++]);
        }
    }
    out->is_truncated = op_bool(out->marker != NULL);
    return code == OK ? op_done(context) : code;
}

static enum errc list(struct op_context *context, enum directory_kind kind,
                      const struct iam_request *in, struct iam_reply *out) {
    const struct iam_listing own = {.kind = kind,
                                    .after = in->marker,
                                    .max = iam_max_items(in),
                                    .is_wanted = is_wanted,
                                    .arg = in};
    const char *scope = in->scope != NULL ? in->scope : "All";
    const bool has_aws = kind == DIRECTORY_POLICY && strcmp(scope, "Local") != 0;
    const bool is_behind = kind == DIRECTORY_POLICY && is_at_aws(in);
    enum errc code;

    if (!is_behind && strcmp(scope, "AWS") != 0) {
        code = iam_list(context, &own, out);
    } else {
        out->list.present = true;
        out->list.items = arena_alloc(context->arena, own.max * sizeof(struct iam_entity));
        code = op_done(context);
    }
    if (code == OK && out->marker == NULL && has_aws) {
        return aws_policy_uses_count(context, in, out, show_of_aws);
    }
    out->is_truncated = (struct opt_bool){.present = true, .value = out->marker != NULL};
    return code == OK ? op_done(context) : code;
}

static enum errc list_users(struct op_context *context, const void *in, void *out) {
    return list(context, DIRECTORY_USER, in, out);
}

static enum errc list_groups(struct op_context *context, const void *in, void *out) {
    return list(context, DIRECTORY_GROUP, in, out);
}

static enum errc list_roles(struct op_context *context, const void *in, void *out) {
    return list(context, DIRECTORY_ROLE, in, out);
}

static enum errc list_policies(struct op_context *context, const void *in, void *out) {
    return list(context, DIRECTORY_POLICY, in, out);
}

static const char *const scopes[] = {"All", "AWS", "Local", NULL};
static const struct str_rule scope_rule = {.values = scopes};

const struct op op_iam_list_users =
    IAM_OP("ListUsers", "Users of the account", .class = OP_READ,
           .in = IAM_IN(IAM_PATH_PREFIX(&iam_path_prefix_rule), IAM_PAGE),
           .out = IAM_OUT_LIST("Users", &iam_user_shape), .errors = ERRS_NONE, .read = list_users);
const struct op op_iam_list_groups = IAM_OP(
    "ListGroups", "Groups of the account", .class = OP_READ,
    .in = IAM_IN(IAM_PATH_PREFIX(&iam_path_prefix_rule), IAM_PAGE),
    .out = IAM_OUT_LIST("Groups", &iam_group_shape), .errors = ERRS_NONE, .read = list_groups);
const struct op op_iam_list_roles =
    IAM_OP("ListRoles", "Roles of the account", .class = OP_READ,
           .in = IAM_IN(IAM_PATH_PREFIX(&iam_path_prefix_rule), IAM_PAGE),
           .out = IAM_OUT_LIST("Roles", &iam_role_shape), .errors = ERRS_NONE, .read = list_roles);
const struct op op_iam_list_policies = IAM_OP(
    "ListPolicies", "Managed policies of the account, and AWS managed policies", .class = OP_READ,
    .in = IAM_IN(IAM_WORD(scope, "Scope", &scope_rule), IAM_FLAG(only_attached, "OnlyAttached"),
                 IAM_PATH_PREFIX(&iam_policy_path_rule), IAM_USAGE, IAM_PAGE),
    .out = IAM_OUT_LIST("Policies", &iam_policy_shape), .errors = ERRS_NONE, .read = list_policies);

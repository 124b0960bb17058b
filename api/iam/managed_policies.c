/* Managed policies and their versions. Only the default version is in effect. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

#include <string.h>

/* Appends a version. Version numbers are never reused. */
static enum errc add_version(struct op_context *context, Redoubt__ManagedPolicy *policy,
                             const char *document, bool is_default) {
    Redoubt__PolicyVersion **versions;
    Redoubt__PolicyVersion *version;
    enum errc code = iam_check_document(context, POLICY_OF_IDENTITY, document, LIMIT_MANAGED_POLICY,
                                        "PolicySize");

    if (code != OK) {
        return code;
    }
    if (policy->n_versions >= LIMIT_POLICY_VERSIONS) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "A managed policy can have up to %d versions. Before you create a new "
                       "version, you must delete an existing version.",
                       LIMIT_POLICY_VERSIONS);
    }
    versions = iam_with_room(context, policy->versions, policy->n_versions);
    version = arena_alloc(context->arena, sizeof(*version));
    if (versions == NULL || version == NULL) {
        return op_no_memory(context);
    }
    redoubt__policy_version__init(version);
    version->has_number = true;
    version->number = ++policy->last_version;
    version->document = op_lend(document);
    version->has_created_ms = true;
    version->created_ms = context->now_ms;
    versions[policy->n_versions++] = version;
    policy->versions = versions;
    policy->has_last_version = true;
    if (is_default) {
        policy->has_default_version = true;
        policy->default_version = version->number;
    }
    policy->has_changed_ms = true;
    policy->changed_ms = context->now_ms;
    return op_done(context);
}

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__ManagedPolicy policy = REDOUBT__MANAGED_POLICY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct iam_resource made;
    enum errc code;

    IAM_SET_IDENTITY(context, policy, in->policy_name, in->path, "ANPA");
    policy.description = op_lend(in->description);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_POLICY;
    entry.policy = &policy;
    code = iam_create(context, &entry, &made);
    if (code == OK) {
        code = add_version(context, made.entry->policy, in->document, true);
    }
    if (code == OK) {
        code = iam_add_tags(context, &in->tags, &made);
    }
    return code == OK ? iam_save(context, &made, ret) : code;
}

static enum errc delete_policy(struct op_context *context, const void *in, struct op_command *ret) {
    struct iam_resource policy;
    enum errc code = iam_edit(context, in, &policy);

    if (code != OK) {
        return code;
    }
    if (policy.entry->policy->attachments > 0 || policy.entry->policy->boundaries > 0) {
        return err_set(context->err, ERR_DELETE_CONFLICT,
                       "Cannot delete a policy attached to entities.");
    }
    if (policy.entry->policy->n_versions > 1) {
        return err_set(context->err, ERR_DELETE_CONFLICT,
                       "This policy has more than one version. Before you delete a policy, you "
                       "must delete the policy's versions. The default version is deleted with "
                       "the policy.");
    }
    return iam_remove(context, &policy, ret);
}

const struct op op_iam_create_policy = IAM_OP(
    "CreatePolicy", "Create a managed policy", .class = OP_WRITE,
    .iam_besides = BESIDES({.action = "iam:TagPolicy", .member = "Tags"}), .target = iam_target_new,
    .in = IAM_IN(IAM_POLICY_NAME, IAM_PATH("Path", &iam_policy_path_rule),
                 IAM_DOCUMENT("PolicyDocument"), IAM_DESCRIPTION(F_NONE, NULL), IAM_TAGS(F_NONE)),
    .out = IAM_OUT_ONE("Policy", &iam_policy_shape),
    .errors = ERRS(ERR_INVALID_INPUT, ERR_IAM_LIMIT_EXCEEDED, ERR_ENTITY_EXISTS,
                   ERR_IAM_MALFORMED_POLICY),
    .prepare = create, .reply = iam_reply_entry);
const struct op op_iam_get_policy =
    IAM_READ("GetPolicy", "A managed policy, without its documents", iam_get, IAM_IN(IAM_ARN),
             IAM_OUT_ONE("Policy", &iam_policy_shape), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_delete_policy =
    IAM_WRITE("DeletePolicy", "Delete a managed policy that is not in use", delete_policy,
              IAM_IN(IAM_ARN), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT, ERR_DELETE_CONFLICT);

static enum errc find_version(struct op_context *context, const Redoubt__ManagedPolicy *policy,
                              const char *version, size_t *ret_index) {
    for (size_t i = 0; i < policy->n_versions; i++) {
        const char *id = iam_version_id(context, policy->versions[i]->number);
        if (id != NULL && strcmp(id, version) == 0) {
            *ret_index = i;
            return OK;
        }
    }
    return err_set(context->err, ERR_NO_SUCH_ENTITY,
                   "Policy %s version %s does not exist or is not attachable.", policy->name,
                   version);
}

static struct iam_entity version_out(struct op_context *context,
                                     const Redoubt__ManagedPolicy *policy, size_t index) {
    const Redoubt__PolicyVersion *version = policy->versions[index];

    return (struct iam_entity){
        .id = iam_version_id(context, version->number),
        .is_default = {.present = true, .value = version->number == policy->default_version},
        .created = op_time(version->has_created_ms, version->created_ms),
    };
}

static enum errc create_version(struct op_context *context, const void *in_any,
                                struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource policy;
    enum errc code = iam_edit(context, in, &policy);

    if (code == OK) {
        code = add_version(context, policy.entry->policy, in->document, in->is_default.value);
    }
    return code == OK ? iam_save(context, &policy, ret) : code;
}

static enum errc reply_version(struct op_context *context, const void *in,
                               const Redoubt__Result *result, void *out) {
    const Redoubt__ManagedPolicy *policy = ((const Redoubt__DirectoryEntry *)context->made)->policy;
    struct iam_entity *version = arena_alloc(context->arena, sizeof(*version));

    if (version != NULL) {
        *version = version_out(context, policy, policy->n_versions - 1);
    }
    ((struct iam_reply *)out)->entity = version;
    return op_done(context);
}

static enum errc get_version(struct op_context *context, const void *in_any, void *out) {
    const struct iam_request *in = in_any;
    struct iam_entity *version = arena_alloc(context->arena, sizeof(*version));
    struct iam_resource policy;
    size_t at = 0;
    enum errc code = iam_find(context, in, &policy);

    if (code == OK) {
        code = find_version(context, policy.entry->policy, in->version, &at);
    }
    if (code != OK || version == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    *version = version_out(context, policy.entry->policy, at);
    version->document = iam_document_out(context, policy.entry->policy->versions[at]->document);
    ((struct iam_reply *)out)->entity = version;
    return op_done(context);
}

/* Lists the newest version first. */
static enum errc list_versions(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct iam_resource policy;
    struct iam_entity *items;
    struct iam_span span;
    enum errc code = iam_find(context, in, &policy);
    size_t n;

    if (code == OK) {
        code = iam_span(context, in, policy.entry->policy->n_versions, out, &span);
    }
    if (code != OK) {
        return code;
    }
    n = policy.entry->policy->n_versions;
    items = arena_alloc(context->arena, span.n * sizeof(*items));
    for (size_t i = 0; items != NULL && i < span.n; i++) {
        items[i] = version_out(context, policy.entry->policy, n - 1 - span.from - i);
    }
    out->list = (struct shape_list){.present = true, .items = items, .n = span.n};
    return op_done(context);
}

static enum errc edit_version(struct op_context *context, const struct iam_request *in,
                              struct iam_resource *ret, size_t *ret_index) {
    enum errc code = iam_edit(context, in, ret);

    return code == OK ? find_version(context, ret->entry->policy, in->version, ret_index) : code;
}

static enum errc set_default(struct op_context *context, const void *in, struct op_command *ret) {
    Redoubt__ManagedPolicy *policy;
    struct iam_resource of;
    size_t at = 0;
    enum errc code = edit_version(context, in, &of, &at);

    if (code != OK) {
        return code;
    }
    policy = of.entry->policy;
    policy->has_default_version = true;
    policy->default_version = policy->versions[at]->number;
    policy->has_changed_ms = true;
    policy->changed_ms = context->now_ms;
    return iam_save(context, &of, ret);
}

static enum errc delete_version(struct op_context *context, const void *in,
                                struct op_command *ret) {
    Redoubt__ManagedPolicy *policy;
    struct iam_resource of;
    size_t at = 0;
    enum errc code = edit_version(context, in, &of, &at);

    if (code != OK) {
        return code;
    }
    policy = of.entry->policy;
    if (policy->versions[at]->number == policy->default_version) {
        return err_set(context->err, ERR_DELETE_CONFLICT,
                       "Cannot delete the default version of a policy.");
    }
    iam_drop(policy->versions, &policy->n_versions, at);
    return iam_save(context, &of, ret);
}

const struct op op_iam_create_policy_version = IAM_OP(
    "CreatePolicyVersion", "Add a version to a managed policy", .class = OP_WRITE,
    .target = iam_target,
    .in = IAM_IN(IAM_ARN, IAM_DOCUMENT("PolicyDocument"), IAM_FLAG(is_default, "SetAsDefault")),
    .out = IAM_OUT_ONE("PolicyVersion", &iam_version_shape),
    .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_IAM_MALFORMED_POLICY, ERR_INVALID_INPUT,
                   ERR_IAM_LIMIT_EXCEEDED),
    .prepare = create_version, .reply = reply_version);
const struct op op_iam_get_policy_version =
    IAM_READ("GetPolicyVersion", "A version of a managed policy, with its document", get_version,
             IAM_IN(IAM_ARN, IAM_VERSION_ID), IAM_OUT_ONE("PolicyVersion", &iam_version_shape),
             ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_list_policy_versions = IAM_READ(
    "ListPolicyVersions", "Versions of a managed policy", list_versions, IAM_IN(IAM_ARN, IAM_PAGE),
    IAM_OUT_LIST("Versions", &iam_version_shape), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_set_default_policy_version =
    IAM_WRITE("SetDefaultPolicyVersion", "Set the default version of a managed policy", set_default,
              IAM_IN(IAM_ARN, IAM_VERSION_ID), ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
const struct op op_iam_delete_policy_version =
    IAM_WRITE("DeletePolicyVersion", "Delete a version of a managed policy other than the default",
              delete_version, IAM_IN(IAM_ARN, IAM_VERSION_ID), ERR_NO_SUCH_ENTITY,
              ERR_INVALID_INPUT, ERR_DELETE_CONFLICT);

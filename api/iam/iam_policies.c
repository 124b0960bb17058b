#include "api/iam/iam_policies.h"

#include "api/access/principals.h"
#include "base/iso_time.h"
#include "model/aws_policies.h"
#include "model/partition.h"

#include <string.h>

#define AWS_ACCOUNT "aws"

size_t iam_document_size(const char *document) {
    size_t n = 0;

    for (; *document != '\0'; document++) {
        n += strchr(" \t\r\n", *document) == NULL ? 1 : 0;
    }
    return n;
}

/* The messages begin with AWS's, because clients match on them. */
static enum errc refuse_document(struct op_context *context, enum policy_use use,
                                 const char *document, enum policy_fault fault) {
    char mistake[POLICY_MISTAKE];

    if (fault != POLICY_SYNTAX) {
        return err_set(context->err, ERR_IAM_MALFORMED_POLICY, "%s",
                       fault == POLICY_NOT_JSON ? "This policy contains invalid Json"
                                                : "Invalid principal in policy");
    }
    policy_find_mistake(use, document, mistake);
    return err_set(context->err, ERR_IAM_MALFORMED_POLICY, "Syntax errors in policy. %s", mistake);
}

static enum errc check_principals(struct op_context *context, const struct policy *policy) {
    const char *unknown = NULL;
    enum errc code = principals_find_unknown(context, policy, &unknown);

    return code != OK || unknown == NULL
               ? code
               : err_set(context->err, ERR_IAM_MALFORMED_POLICY,
                         "Invalid principal in policy: \"AWS\":\"%s\"", unknown);
}

/* With `asks`, also checks that the principals in the document exist. */
static enum errc check_document(struct op_context *context, enum policy_use use,
                                const char *document, bool asks) {
    struct policy *policy = NULL;
    enum policy_fault fault = policy_parse(use, document, strlen(document), &policy);
    enum errc code;

    if (fault != POLICY_SOUND) {
        return fault == POLICY_NO_MEMORY ? op_no_memory(context)
                                         : refuse_document(context, use, document, fault);
    }
    code = asks ? check_principals(context, policy) : OK;
    policy_free(policy);
    return code;
}

enum errc iam_check_document(struct op_context *context, enum policy_use use, const char *document,
                             size_t max, const char *quota) {
    enum errc code = check_document(context, use, document, context->pending == NULL);

    return code != OK || iam_document_size(document) <= max
               ? code
               : err_set(context->err, ERR_IAM_LIMIT_EXCEEDED, "Cannot exceed quota for %s: %zu",
                         quota, max);
}

bool iam_policy_is_own(const Redoubt__ManagedPolicy *policy) {
    return strcmp(policy->account, AWS_ACCOUNT) != 0;
}

const char *iam_version_id(struct op_context *context, uint32_t number) {
    return arena_printf(context->arena, "v%u", (unsigned)number);
}

/* Builds a directory entry for an AWS managed policy, in the account "aws". */
static Redoubt__DirectoryEntry *entry_of_aws(struct op_context *context,
                                             const struct aws_policy *from) {
    Redoubt__PolicyVersion version = REDOUBT__POLICY_VERSION__INIT;
    Redoubt__PolicyVersion *versions[] = {&version};
    Redoubt__ManagedPolicy policy = REDOUBT__MANAGED_POLICY__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    const char *slash = strrchr(from->name, '/');

    version.has_number = true;
    version.number = from->version;
    version.document = op_lend(from->document);
    version.has_created_ms = iso_time_read(from->changed, &version.created_ms);
    policy.account = op_lend(AWS_ACCOUNT);
    policy.path = slash != NULL ? arena_printf(context->arena, "/%.*s/", (int)(slash - from->name),
                                               from->name)
                                : op_lend("/");
    policy.name = op_lend(slash != NULL ? slash + 1 : from->name);
    policy.has_created_ms = iso_time_read(from->created, &policy.created_ms);
    policy.has_changed_ms = version.has_created_ms;
    policy.changed_ms = version.created_ms;
    policy.id = op_lend(from->id);
    policy.description = op_lend(from->description);
    policy.versions = versions;
    policy.n_versions = 1;
    policy.has_default_version = true;
    policy.default_version = from->version;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_POLICY;
    entry.policy = &policy;
    return policy.path != NULL ? iam_copy(context, &entry) : NULL;
}

static bool is_arn_of_policy(const char *arn) {
    static const char begin[] = "iam::";
    const char *rest = arn_behind_partition(arn);

    rest = rest != NULL && strncmp(rest, begin, strlen(begin)) == 0
               ? strchr(rest + strlen(begin), ':')
               : NULL;

    return rest != NULL && strncmp(rest, ":policy/", 8) == 0 && rest[strlen(rest) - 1] != '/';
}

enum errc iam_policy_find(struct op_context *context, struct iam_change *change, const char *arn,
                          Redoubt__DirectoryEntry **ret) {
    const struct aws_policy *of_aws = aws_policy_find(arn);
    const Redoubt__ManagedPolicy *policy;
    const char *own = "";
    enum errc code;

    if (of_aws != NULL) {
        *ret = entry_of_aws(context, of_aws);
        return *ret != NULL ? OK : op_no_memory(context);
    }
    if (arn_behind_partition(arn) == NULL) {
        return err_set(context->err, ERR_VALIDATION, "Invalid ARN:  Could not be parsed!");
    }
    if (!is_arn_of_policy(arn)) {
        return err_set(context->err, ERR_INVALID_INPUT, "ARN %s is not valid.", arn);
    }
    code = iam_read(context, change, DIRECTORY_POLICY, strrchr(arn, '/') + 1, ret);
    if (code != OK) {
        return code;
    }
    /* The lookup ignored the ARN's path, account and letter case, so compare the whole ARN. */
    if (*ret != NULL) {
        policy = (*ret)->policy;
        own = iam_arn(context, policy->account, "policy", policy->path, policy->name);
    }
    return own == NULL ? op_no_memory(context)
           : arn_is_same(own, arn)
               ? OK
               : err_set(context->err, ERR_NO_SUCH_ENTITY, "Policy %s was not found.", arn);
}

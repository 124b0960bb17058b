/* The policies of KMS keys: what they say where nobody put one, and what may be put. */
#include "api/access/authorize.h"
#include "api/access/principals.h"
#include "api/kms/op_kms.h"
#include "model/policy_evaluate.h"

#include <string.h>

static const char *fault_sentence(enum policy_fault fault) {
    return fault == POLICY_PRINCIPAL || fault == POLICY_SERVICE
               ? "Policy contains a statement with one or more invalid principals."
               : "The policy is not valid JSON, or does not follow the grammar of key policies.";
}

/* An Allow for the account is enough: it may let the caller in by policies of its own. */
static bool can_put_policy(struct op_context *context, const struct policy *policy,
                           const char *key_arn) {
    struct policy_principal caller;
    const struct policy_request request = {.action = "kms:PutKeyPolicy",
                                           .resource = key_arn,
                                           .caller = &caller,
                                           .scratch = context->arena};
    struct policy_verdict verdict;

    if (!authorize_principal(context->caller, &caller)) {
        return false;
    }
    verdict = policy_evaluate(policy, &request);
    return !verdict.denies && verdict.grant != GRANT_NONE;
}

static enum errc check_people(struct op_context *context, const struct policy *policy,
                              const char *key_arn, bool bypass) {
    const char *unknown = NULL;
    enum errc code = principals_find_unknown(context, policy, &unknown);
    bool is_kept = bypass || can_put_policy(context, policy, key_arn);

    if (code != OK || context->arena->failed) {
        return code != OK ? code : op_no_memory(context);
    }
    if (unknown != NULL) {
        return err_set(context->err, ERR_KMS_MALFORMED_POLICY, "%s",
                       fault_sentence(POLICY_PRINCIPAL));
    }
    return is_kept ? OK
                   : err_set(context->err, ERR_KMS_MALFORMED_POLICY,
                             "The new key policy will not allow you to update the key policy in "
                             "the future.");
}

enum errc kms_check_policy(struct op_context *context, const char *key_id, const char *text,
                           bool bypass) {
    struct policy *policy = NULL;
    const char *arn = kms_key_arn(context, key_id);
    enum policy_fault fault;
    enum errc code;

    if (arn == NULL) {
        return op_no_memory(context);
    }
    if (strlen(text) > LIMIT_KEY_POLICY) {
        return err_set(context->err, ERR_KMS_LIMIT_EXCEEDED,
                       "A key policy can't be longer than %d bytes.", LIMIT_KEY_POLICY);
    }
    fault = policy_parse(POLICY_OF_KEY, text, strlen(text), &policy);
    if (fault != POLICY_SOUND) {
        return fault == POLICY_NO_MEMORY
                   ? op_no_memory(context)
                   : err_set(context->err, ERR_KMS_MALFORMED_POLICY, "%s", fault_sentence(fault));
    }
    code = check_people(context, policy, arn, bypass);
    policy_free(policy);
    return code;
}

enum errc kms_check_policy_name(struct op_context *context, const char *name) {
    if (name == NULL || strcmp(name, "default") == 0) {
        return OK;
    }
    return err_set(context->err, ERR_KMS_NOT_FOUND, "No such policy exists");
}

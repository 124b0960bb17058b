/* The policies of KMS keys: what they say where nobody put one, and what may be put. */
#include "api/access/authorize.h"
#include "api/access/condition_keys.h"
#include "api/access/principals.h"
#include "api/kms/op_kms.h"
#include "model/policy_evaluate.h"

#include <string.h>

#define INVALID_PRINCIPALS "Policy contains a statement with one or more invalid principals."

static enum errc refuse_document(struct op_context *context, const char *text,
                                 enum policy_fault fault) {
    char mistake[POLICY_MISTAKE];

    if (fault == POLICY_PRINCIPAL || fault == POLICY_SERVICE) {
        return err_set(context->err, ERR_KMS_MALFORMED_POLICY, INVALID_PRINCIPALS);
    }
    policy_find_mistake(POLICY_OF_KEY, text, mistake);
    return err_set(
        context->err, ERR_KMS_MALFORMED_POLICY,
        "The policy is not valid JSON, or does not follow the grammar of key policies. %s",
        mistake);
}

/* Returns true if the new policy would still let the caller change it with PutKeyPolicy. Conditions
 * are evaluated against the present request. An Allow for the account is enough, because the
 * caller's own policies can then admit the caller. */
static bool can_put_policy(struct op_context *context, const struct policy *policy,
                           const struct op_target *key) {
    const struct access_question question = {.action = "kms:PutKeyPolicy", .target = *key};
    const struct caller *signer = context->caller;
    struct policy_principal caller;
    struct condition_keys keys;

    if (!authorize_principal(signer, &caller)) {
        return false;
    }
    condition_keys_tell(context, &question, signer->kind == CALLER_ROLE ? signer->issuer_arn : NULL,
                        &keys);
    const struct policy_request request = {.action = question.action,
                                           .resource = key->arn,
                                           .caller = &caller,
                                           .keys = keys.items,
                                           .n_keys = keys.n,
                                           .scratch = context->arena};
    const struct policy_verdict verdict = policy_evaluate(policy, &request);

    return !verdict.denies && verdict.grant != GRANT_NONE;
}

static enum errc check_people(struct op_context *context, const struct policy *policy,
                              const struct op_target *key, bool bypass) {
    const char *unknown = NULL;
    enum errc code = principals_find_unknown(context, policy, &unknown);
    bool is_kept = bypass || can_put_policy(context, policy, key);

    if (code != OK || context->arena->failed) {
        return code != OK ? code : op_no_memory(context);
    }
    if (unknown != NULL) {
        return err_set(context->err, ERR_KMS_MALFORMED_POLICY, INVALID_PRINCIPALS);
    }
    return is_kept ? OK
                   : err_set(context->err, ERR_KMS_MALFORMED_POLICY,
                             "The new key policy will not allow you to update the key policy in "
                             "the future.");
}

enum errc kms_check_policy(struct op_context *context, const Redoubt__Key *key, const char *text,
                           bool bypass) {
    struct policy *policy = NULL;
    const struct op_target target = kms_target_of(context, key);
    enum policy_fault fault;
    enum errc code;

    if (context->arena->failed) {
        return op_no_memory(context);
    }
    if (strlen(text) > LIMIT_KEY_POLICY) {
        return err_set(context->err, ERR_KMS_LIMIT_EXCEEDED,
                       "A key policy can't be longer than %d bytes.", LIMIT_KEY_POLICY);
    }
    fault = policy_parse(POLICY_OF_KEY, text, strlen(text), &policy);
    if (fault != POLICY_SOUND) {
        return fault == POLICY_NO_MEMORY ? op_no_memory(context)
                                         : refuse_document(context, text, fault);
    }
    code = check_people(context, policy, &target, bypass);
    policy_free(policy);
    return code;
}

enum errc kms_check_policy_name(struct op_context *context, const char *name) {
    if (name == NULL || strcmp(name, "default") == 0) {
        return OK;
    }
    return err_set(context->err, ERR_KMS_NOT_FOUND, "No such policy exists");
}

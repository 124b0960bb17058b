#include "transfer/aws/service_policy.h"

#include "model/json_guard.h"
#include "model/json_text.h"
#include "model/policy_retarget.h"
#include "model/secret_id.h"

#include <string.h>

/* If a secret is copied to a different account, refuses a policy that names the source account. In
 * the copy, a Deny for the source account's users would have no effect. An Allow would grant access
 * to whoever has that account number in the destination service. */
static enum errc check_account(const struct policy_copy *copy, const char *text, const char *arn,
                               struct err *err) {
    const char *account = copy->original->account;
    struct secret_id id;
    const enum errc code = secret_id_parse(arn, &id, err);

    if (code == OK && strcmp(id.account, account) != 0 && strstr(text, account) != NULL) {
        return err_set(err, ERR_MALFORMED_POLICY_DOCUMENT,
                       "The policy names the account %s, but the copy belongs to the account %s.",
                       account, id.account);
    }
    return code;
}

static bool is_same_policy(const json_t *policy, const char *text) {
    json_t *other = text != NULL ? json_guard_load(text, strlen(text), 0, NULL) : NULL;
    const bool is_same = json_equal(policy, other) != 0;

    json_decref(other);
    return is_same;
}

/* `found` is the destination's answer to GetResourcePolicy. */
static enum errc copy_policy(const struct policy_copy *copy, json_t *policy, const json_t *found,
                             bool *ret_was_same, struct err *err) {
    const Redoubt__Secret *record = copy->original->record;
    char from[ARN_MAX];
    struct retargeting retargeting = {.from = from,
                                      .to = json_string_value(json_object_get(found, "ARN"))};
    struct buf changed;
    enum errc code;

    if (retargeting.to == NULL) {
        return err_set(err, ERR_INVALID_REQUEST, "The answer to GetResourcePolicy has no ARN.");
    }
    secret_arn(from, sizeof(from), copy->region, copy->original->account, record->name,
               record->suffix);
    policy_retarget(policy, &retargeting);
    buf_init(&changed, LIMIT_POLICY_MOST * 4); /* a character has up to four bytes */
    retargeting.has_failed |= !json_text_write(&changed, policy, JSON_COMPACT);
    buf_append_u8(&changed, '\0');
    if (retargeting.has_failed || changed.failed) {
        buf_fini(&changed);
        return err_default(err, ERR_NO_MEMORY);
    }
    const char *text = retargeting.has_changed ? (const char *)changed.data : record->policy;
    *ret_was_same =
        is_same_policy(policy, json_string_value(json_object_get(found, "ResourcePolicy")));
    code = check_account(copy, text, retargeting.to, err);
    if (code == OK && copy->may_write && !*ret_was_same) {
        code = service_do(copy->client, "PutResourcePolicy",
                          json_pack("{s:s,s:s,s:b}", "SecretId", retargeting.to, "ResourcePolicy",
                                    text, "BlockPublicPolicy", true),
                          err);
    }
    buf_fini(&changed);
    return code;
}

enum errc service_policy_copy(const struct policy_copy *copy, bool *ret_was_same, struct err *err) {
    const Redoubt__Secret *record = copy->original->record;
    json_t *policy = json_guard_load(record->policy, strlen(record->policy), 0, NULL);
    json_t *found = NULL;
    enum errc code =
        policy != NULL
            ? service_call(copy->client, "GetResourcePolicy",
                           json_pack("{s:s}", "SecretId", record->name), &found, err)
            : err_set(err, ERR_MALFORMED_POLICY_DOCUMENT, "The policy is not valid JSON.");

    if (code == OK) {
        code = copy_policy(copy, policy, found, ret_was_same, err);
    }
    json_decref(found);
    json_decref(policy);
    return code;
}

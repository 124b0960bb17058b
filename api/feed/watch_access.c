#include "api/feed/watch_access.h"

#include "api/access/access_policies.h"
#include "api/access/authorize.h"
#include "api/access/key_access.h"
#include "api/access/policy_cache.h"
#include "api/access/signed_key.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "base/bytes.h"
#include "model/stages.h"

#include <string.h>

#define IN(X) OP_PLAIN(X, STR, stage, "VersionStage")

OP_IN(IN)

/* A policy may allow GetSecretValue only with, or only without, an explicit AWSCURRENT. */
static enum errc authorize_get(struct op_context *context, const struct op_target *target) {
    const struct in current = {.stage = STAGE_CURRENT};
    struct access_question question = {.action = "secretsmanager:GetSecretValue",
                                       .target = *target,
                                       .shape = &in_shape,
                                       .in = &current};
    bool is_allowed = false;
    const enum errc code = authorize_would_allow(context, &question, &is_allowed);

    if (code != OK || is_allowed) {
        return code;
    }
    question.shape = NULL;
    question.in = NULL;
    return authorize(context, &question);
}

/* A caller who may not use the secret's KMS key cannot see new values by polling either. No value
 * is decrypted, so the audit trail gets no use of the key. */
enum errc watch_authorize_key(const struct op_context *context, const struct op_target *target) {
    const Redoubt__Secret *secret = target->secret;
    struct op_context owner = *context;
    Redoubt__Sealed *sealed = NULL;
    Redoubt__Sealed allowed;

    if (secret == NULL) {
        return OK;
    }
    owner.account = target->account != NULL ? target->account : context->caller->account;
    if (key_access_across(&owner, secret) != OK) {
        context->err->code = ERR_ACCESS_DENIED;
        return ERR_ACCESS_DENIED;
    }
    const Redoubt__Version *version = secret_value_current(secret);
    if (version == NULL) {
        return OK;
    }
    enum errc code = view_value(context->view, owner.account, secret->name, version->id, &sealed);
    if (code == OK && sealed != NULL) {
        const struct vault_place place =
            op_place(&owner, secret->name, secret->suffix, version->id);

        bool is_decided = false;

        owner.key_questions = NULL; /* a watch does not wait for other regions */
        code = signed_key_check(&owner, secret, &place, REDOUBT__KEY_PURPOSE__KEY_TO_OPEN,
                                &is_decided);
        code =
            code == OK && !is_decided ? key_access_to_open(&owner, &place, sealed, &allowed) : code;
        if (code == ERR_DECRYPTION_FAILURE) { /* a key's state does not hide a change */
            code = context->err->code = OK;
        }
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
    return code;
}

enum errc watch_sight_of(struct op_context *context, const struct op_target *target, bool is_listed,
                         enum watch_sight *ret) {
    const struct access_question describe = {.action = "secretsmanager:DescribeSecret",
                                             .target = *target};
    bool may_describe = false;
    enum errc code = authorize_would_allow(context, &describe, &may_describe);

    if (code == OK && !may_describe) {
        code = authorize_get(context, target);
        code = code == OK && !is_listed ? watch_authorize_key(context, target) : code;
    }
    *ret = code != OK ? SIGHT_NONE : may_describe || is_listed ? SIGHT_ALL : SIGHT_VALUE;
    return code == ERR_ACCESS_DENIED ? OK : code;
}

static uint64_t add_text(uint64_t hash, const char *text) {
    return fnv1a(hash, text, strlen(text) + 1);
}

enum errc watch_rights_of(struct op_context *context, uint64_t *ret) {
    const struct caller *caller = context->caller;
    const struct policy_bundle *policies = NULL;
    const enum errc code = access_policies_of_caller(context, &policies);

    if (code != OK) {
        return code;
    }
    *ret = add_text(policies->fingerprint, caller->entry != NULL ? caller->entry : "");
    for (size_t i = 0; i < caller->n_session_policies; i++) {
        *ret = add_text(*ret, caller->session_policies[i]);
    }
    for (size_t i = 0; i < caller->n_tags; i++) {
        *ret = add_text(add_text(*ret, caller->tags[i].key), caller->tags[i].value);
    }
    return OK;
}

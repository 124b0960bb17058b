#include "api/secretsmanager/create_suffix.h"

#include "api/access/session.h"
#include "base/wipe.h"
#include "crypto/digest.h"
#include "model/secret_id.h"

#include <string.h>

#define LABEL "redoubt secret suffix"

struct call {
    const Redoubt__SecretCreate *create;
    const char *primary_arn;
    int64_t created_ms;
    char first; /* the suffix's random character */
};

/* The shared key derives from the session key that was current when the secret was created. */
static enum errc find_key(const struct op_context *context, const struct call *call, bool is_shared,
                          uint8_t out[DIGEST_SIZE]) {
    struct op_context then = *context;
    struct err ignored;
    uint32_t number = 0;

    then.now_ms = call->created_ms;
    then.err = &ignored;
    return is_shared ? session_derive_key(&then, LABEL, &number, out)
                     : keyring_token_key(context->keyring, out);
}

/* Returns ERR_UNAVAILABLE if the region has no session key yet. */
static enum errc suffix_of(struct op_context *context, const struct call *call, bool is_shared,
                           char out[LIMIT_ARN_SUFFIX + 1]) {
    Redoubt__SecretCreate request = *call->create;
    uint8_t key[DIGEST_SIZE], mac[DIGEST_SIZE];

    request.ref = NULL; /* the signing region and the quotas can differ between the members */
    request.quotas = NULL;
    request.now_ms = call->created_ms;
    const char *packed = op_pack(context->arena, &request.base);
    const char *text = packed == NULL
                           ? NULL
                           : arena_printf(context->arena, LABEL " %c %s %s %s %s", call->first,
                                          context->account, call->create->ref->name, packed,
                                          call->primary_arn != NULL ? call->primary_arn : "");
    const enum errc code = text != NULL ? find_key(context, call, is_shared, key) : ERR_NO_MEMORY;

    if (code == OK) {
        digest_hmac(key, sizeof(key), text, strlen(text), mac);
        secret_suffix(mac, out);
        out[0] = call->first;
    }
    wipe(key, sizeof(key));
    return code;
}

/* Tries both keys, because the region may have begun to share its identities since the call. */
static enum errc has_created(struct op_context *context, struct call call,
                             const Redoubt__Secret *secret, bool *ret) {
    char suffix[LIMIT_ARN_SUFFIX + 1];
    enum errc code = OK;

    call.created_ms = secret->created_ms;
    call.first = secret->suffix[0];
    for (int is_shared = 0; is_shared <= 1 && code == OK && !*ret; is_shared++) {
        code = suffix_of(context, &call, is_shared, suffix);
        *ret = code == OK && strcmp(suffix, secret->suffix) == 0;
    }
    return code == ERR_UNAVAILABLE ? OK : code;
}

/* Only regions that share their identities can be members of a failover group. */
static enum errc choose(struct op_context *context, const struct call *call, char *suffix) {
    const enum errc code = context->shares_identities && !context->lacks_identities
                               ? suffix_of(context, call, true, suffix)
                               : ERR_UNAVAILABLE;

    return code == ERR_UNAVAILABLE ? suffix_of(context, call, false, suffix) : code;
}

enum errc create_suffix_derive(struct op_context *context, Redoubt__SecretCreate *create,
                               const char *primary_arn, const Redoubt__Secret *existing,
                               bool *ret_is_repeated) {
    char *suffix = create->ref->suffix;
    const struct call call = {create, primary_arn, context->now_ms, suffix[0]};
    enum errc code = OK;

    *ret_is_repeated = false;
    if (existing != NULL && existing->replica_of == NULL && !existing->has_deletion_ms) {
        code = has_created(context, call, existing, ret_is_repeated);
    }
    if (*ret_is_repeated) {
        memcpy(suffix, existing->suffix, LIMIT_ARN_SUFFIX);
    } else if (code == OK) {
        code = choose(context, &call, suffix);
    }
    return code == OK ? OK : err_default(context->err, code);
}

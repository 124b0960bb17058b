#include "net/aws/aws_key.h"

#include "base/iso_time.h"
#include "crypto/digest.h"

#include <string.h>

/* The id and the token are sent in header fields, where a line break would start another field. */
static bool fits_header(const char *text, size_t max) {
    return strlen(text) <= max && strpbrk(text, "\r\n") == NULL;
}

enum errc aws_key_set(struct aws_key *ret, const char *id, const char *secret, const char *token,
                      const char *expiration, const char *origin, struct err *err) {
    if (!fits_header(id, SIGV4_KEY_ID_MAX) ||
        (token != NULL && !fits_header(token, SIGV4_TOKEN_MAX))) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "%s: the access key id or the session token is too long, or has a line break", origin);
    }
    memcpy(ret->id, id, strlen(id) + 1);
    /* A key whose expiration cannot be parsed is used until a service refuses it. */
    if (expiration == NULL || !iso_time_read(expiration, &ret->expires_ms)) {
        ret->expires_ms = 0;
    }
    if (!secret_init_copy(&ret->secret, secret, strlen(secret)) ||
        (token != NULL && !secret_init_copy(&ret->token, token, strlen(token)))) {
        aws_key_fini(ret);
        return err_default(err, ERR_NO_MEMORY);
    }
    return OK;
}

enum errc aws_key_copy(const struct aws_key *key, struct aws_key *ret, struct err *err) {
    *ret = (struct aws_key){.expires_ms = key->expires_ms};
    memcpy(ret->id, key->id, sizeof(ret->id));
    return secret_init_copy(&ret->secret, key->secret.data, key->secret.len) &&
                   (key->token.len == 0 ||
                    secret_init_copy(&ret->token, key->token.data, key->token.len))
               ? OK
               : err_default(err, ERR_NO_MEMORY);
}

bool aws_key_equal(const struct aws_key *a, const struct aws_key *b) {
    return strcmp(a->id, b->id) == 0 && a->token.len == b->token.len &&
           (a->token.len == 0 || digest_equal(a->token.data, b->token.data, a->token.len));
}

struct sigv4_signer aws_key_signer(const struct aws_key *key) {
    return (struct sigv4_signer){
        .id = key->id, .key = &key->secret, .token = key->token.len > 0 ? &key->token : NULL};
}

void aws_key_fini(struct aws_key *key) {
    secret_fini(&key->secret);
    secret_fini(&key->token);
    *key = (struct aws_key){.id = ""};
}

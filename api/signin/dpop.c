#include "api/signin/dpop.h"

#include "api/access/jwt_parts.h"
#include "crypto/jwt_key.h"
#include "model/json_text.h"

#include <string.h>

enum { SIGNATURE_TEXT = 86, SIGNATURE_BYTES = 64 };

static const char *text_of(const json_t *object, const char *member) {
    const char *text = json_string_value(json_object_get(object, member));

    return text != NULL ? text : "";
}

static bool has_text(const json_t *object, const char *member, const char *value) {
    return strcmp(text_of(object, member), value) == 0;
}

static enum errc refuse(struct err *err, const char *reason) {
    return err_set(err, ERR_VALIDATION, "The DPoP proof is not valid: %s.", reason);
}

static enum errc check_signature(const struct jwt_parts *parts, const json_t *head,
                                 uint8_t ret_thumbprint[DIGEST_SIZE], struct err *err) {
    const json_t *jwk = json_object_get(head, "jwk");
    uint8_t signature[SIGNATURE_BYTES + 2];
    struct jwt_key *key = NULL;
    size_t len = 0;

    if (!has_text(head, "typ", "dpop+jwt") || !has_text(head, "alg", "ES256") ||
        json_object_get(head, "crit") != NULL) {
        return refuse(err, "its header must have the typ dpop+jwt, the alg ES256 and no crit");
    }
    const enum errc code = has_text(jwk, "kty", "EC") && has_text(jwk, "crv", "P-256") &&
                                   json_object_get(jwk, "d") == NULL
                               ? jwt_key_ec("P-256", text_of(jwk, "x"), text_of(jwk, "y"), &key)
                               : ERR_CRYPTO;

    if (code != OK) {
        return code == ERR_NO_MEMORY ? err_default(err, code)
                                     : refuse(err, "its jwk must be a public key of P-256");
    }
    const bool is_signed =
        parts->signature_len == SIGNATURE_TEXT &&
        base64url_decode(parts->signature, parts->signature_len, signature, &len) &&
        jwt_key_signed(key, parts->head, parts->head_len + 1 + parts->claims_len, signature, len);
    const bool has_thumbprint = jwt_key_thumbprint(key, ret_thumbprint);

    jwt_key_free(key);
    if (!has_thumbprint) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return is_signed ? OK : refuse(err, "its signature does not match its key");
}

static enum errc check_claims(const json_t *claims, const struct dpop_target *target,
                              struct err *err) {
    const json_t *issued = json_object_get(claims, "iat");
    const double age_s = (double)target->now_ms / 1000 - json_number_value(issued);

    if (text_of(claims, "jti")[0] == '\0' || !json_is_number(issued)) {
        return refuse(err, "it needs the claims jti and iat");
    }
    if (!has_text(claims, "htm", "POST") ||
        !login_url_is(text_of(claims, "htu"), target->host, target->path)) {
        return refuse(err, "its htm and htu do not match the request's method, Host header and "
                           "path. A proxy must pass the Host header on unchanged");
    }
    if (age_s > DPOP_SKEW_S || age_s < -DPOP_SKEW_S) {
        return refuse(err, "its time differs from the server's by more than 5 minutes. Check the "
                           "clocks");
    }
    return OK;
}

enum errc dpop_verify(const char *proof, size_t len, const struct dpop_target *target,
                      uint8_t ret_thumbprint[DIGEST_SIZE], struct err *err) {
    AUTO(json_text_release) json_t *head = NULL;
    AUTO(json_text_release) json_t *claims = NULL;
    struct jwt_parts parts;

    if (len <= DPOP_MAX && jwt_split(proof, len, &parts)) {
        head = jwt_decode_part(parts.head, parts.head_len);
        claims = jwt_decode_part(parts.claims, parts.claims_len);
    }
    if (head == NULL || claims == NULL) {
        return refuse(err, "it must be a JWT of at most 2048 bytes");
    }
    const enum errc code = check_claims(claims, target, err);

    return code == OK ? check_signature(&parts, head, ret_thumbprint, err) : code;
}

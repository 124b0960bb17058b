/* Bundles and paths. The functions for revocation lists are in pki_crl.c. */
#include "crypto/pki/pki_trust.h"

#include "crypto/pki/pki_internal.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

/* OpenSSL's level 2 asks for 112 bits of security, which excludes RSA below 2048 bits. */
enum { SECURITY_LEVEL = 2, SECURITY_BITS = 112 };

/* Returns NULL if the certificate can be a trust anchor. */
static const char *broken_rule(X509 *x509) {
    const uint32_t flags = X509_get_extension_flags(x509);
    const EVP_PKEY *key = X509_get0_pubkey(x509);

    if ((flags & EXFLAG_INVALID) != 0 || key == NULL) {
        return "has a key or an extension that cannot be read";
    }
    if ((flags & EXFLAG_CA) == 0) {
        return "is not a CA certificate: its basic constraints must include CA:TRUE";
    }
    if ((flags & EXFLAG_KUSAGE) == 0 || (X509_get_key_usage(x509) & KU_KEY_CERT_SIGN) == 0) {
        return "must have a key usage that includes Certificate Sign (keyCertSign)";
    }
    if (!pki_signature_is_strong(x509)) {
        return "must be signed with SHA-256 or a stronger hash";
    }
    return EVP_PKEY_get_security_bits(key) < SECURITY_BITS
               ? "has a weak key: an RSA key needs at least 2048 bits"
               : NULL;
}

enum errc pki_bundle_check(const char *bundle, int64_t now_ms, struct err *err) {
    STACK_OF(X509) *authorities = NULL;
    time_t now = (time_t)(now_ms / 1000);
    bool has_unexpired = false;
    enum errc code = pki_certificates_read(bundle, &authorities, err);

    for (int i = 0; code == OK && i < sk_X509_num(authorities); i++) {
        X509 *x509 = sk_X509_value(authorities, i);
        const char *rule = broken_rule(x509);

        if (rule != NULL) {
            code = err_set(err, ERR_VALIDATION, "Certificate %d of the bundle %s.", i + 1, rule);
        }
        has_unexpired = has_unexpired || X509_cmp_time(X509_get0_notAfter(x509), &now) > 0;
    }
    if (code == OK && !has_unexpired) {
        code = err_set(err, ERR_VALIDATION,
                       "All certificates of the bundle have expired. Send the CA's current "
                       "certificate.");
    }
    pki_certificates_free(authorities);
    ERR_clear_error();
    return code;
}

/* The inputs of a verification. The stack of intermediates borrows its certificates. */
struct attempt {
    X509 *leaf;
    STACK_OF(X509) * intermediates;
    STACK_OF(X509) * authorities;
    int64_t now_ms;
};

/* Lets a verification go on after a broken constraint, but never after a wrong signature. */
static int ignore_constraints(int is_ok, X509_STORE_CTX *context) {
    const int error = X509_STORE_CTX_get_error(context);

    return is_ok == 1 || error == X509_V_ERR_PATH_LENGTH_EXCEEDED ||
           error == X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION ||
           error == X509_V_ERR_PERMITTED_VIOLATION || error == X509_V_ERR_EXCLUDED_VIOLATION;
}

/* Verifies a path to a CA of `trusted`, and returns an X509_V_ code. If `ret` is NULL, the dates,
 * the constraints and the strength of keys are not checked: that result only chooses the message of
 * a refusal. Otherwise a success puts the owned path into *ret. */
static int verify_with(const struct attempt *attempt, STACK_OF(X509) * trusted,
                       STACK_OF(X509) * *ret) {
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    int result = X509_V_ERR_OUT_OF_MEM;

    if (context != NULL &&
        X509_STORE_CTX_init(context, NULL, attempt->leaf, attempt->intermediates) == 1) {
        X509_VERIFY_PARAM *parameters = X509_STORE_CTX_get0_param(context);

        X509_STORE_CTX_set0_trusted_stack(context, trusted);
        X509_VERIFY_PARAM_set_depth(parameters, PKI_INTERMEDIATES_MAX);
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        if (ret != NULL) {
            X509_VERIFY_PARAM_set_time(parameters, (time_t)(attempt->now_ms / 1000));
            X509_VERIFY_PARAM_set_auth_level(parameters, SECURITY_LEVEL);
        } else {
            X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME);
            X509_STORE_CTX_set_verify_cb(context, ignore_constraints);
        }
        if (X509_verify_cert(context) == 1) {
            result = ret == NULL || (*ret = X509_STORE_CTX_get1_chain(context)) != NULL
                         ? X509_V_OK
                         : X509_V_ERR_OUT_OF_MEM;
        } else {
            result = X509_STORE_CTX_get_error(context);
            result = result != X509_V_OK ? result : X509_V_ERR_UNSPECIFIED;
        }
    }
    X509_STORE_CTX_free(context);
    return result;
}

/* Tries each CA by itself. OpenSSL would try only one of two CAs that have the same name, unless
 * key identifiers tell them apart. The result is X509_V_ERR_UNSPECIFIED if no CA has signed the
 * chain. Any other error is the reason why a signed chain cannot be used. */
static int verify(const struct attempt *attempt, STACK_OF(X509) * *ret) {
    STACK_OF(X509) *trusted = sk_X509_new_reserve(NULL, 1);
    int result = trusted != NULL ? X509_V_ERR_UNSPECIFIED : X509_V_ERR_OUT_OF_MEM;

    for (int i = 0; trusted != NULL && result != X509_V_OK && i < sk_X509_num(attempt->authorities);
         i++) {
        sk_X509_zero(trusted);
        CHECK(sk_X509_push(trusted, sk_X509_value(attempt->authorities, i)) > 0);
        const int strict = verify_with(attempt, trusted, ret);

        if (strict == X509_V_OK || strict == X509_V_ERR_OUT_OF_MEM ||
            verify_with(attempt, trusted, NULL) == X509_V_OK) {
            result = strict;
        }
    }
    sk_X509_free(trusted);
    return result;
}

static bool has_issued(X509 *authority, X509 *x509) {
    return X509_check_issued(authority, x509) == X509_V_OK &&
           X509_verify(x509, X509_get0_pubkey(authority)) == 1;
}

/* A bundle can hold a whole hierarchy, and the path may end at its lowest CA. The function moves
 * the CAs above that one to the path, so that a CRL which lists any of them revokes the path. */
static bool add_superiors(STACK_OF(X509) * path, STACK_OF(X509) * authorities) {
    for (int top = sk_X509_num(path) - 1; top < sk_X509_num(path); top++) {
        X509 *x509 = sk_X509_value(path, top);

        if (X509_self_signed(x509, 0) == 1) {
            continue;
        }
        for (int i = sk_X509_num(authorities) - 1; i >= 0; i--) {
            if (!has_issued(sk_X509_value(authorities, i), x509)) {
                continue;
            }
            if (sk_X509_push(path, sk_X509_value(authorities, i)) <= 0) {
                return false;
            }
            (void)sk_X509_delete(authorities, i);
        }
    }
    return true;
}

static enum errc find_path(const struct attempt *attempt, struct arena *arena,
                           struct pki_path *path, struct err *err) {
    int result = verify(attempt, &path->certificates);

    if (result == X509_V_ERR_OUT_OF_MEM ||
        !arena_at_end(arena, pki_certificates_free, path->certificates)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (int i = 0; result == X509_V_OK && i < sk_X509_num(path->certificates); i++) {
        if (!pki_signature_is_strong(sk_X509_value(path->certificates, i))) {
            result = X509_V_ERR_CA_MD_TOO_WEAK;
        }
    }
    if (result == X509_V_OK) {
        return add_superiors(path->certificates, attempt->authorities)
                   ? OK
                   : err_default(err, ERR_NO_MEMORY);
    }
    if (result == X509_V_ERR_UNSPECIFIED) {
        return err_set(err, ERR_ACCESS_DENIED, PKI_UNTRUSTED);
    }
    return err_set(err, ERR_ACCESS_DENIED,
                   PKI_UNTRUSTED ". A certificate in its chain cannot be used: %s.",
                   X509_verify_cert_error_string(result));
}

enum errc pki_path_verify(const struct pki_chain *chain, const char *bundle, int64_t now_ms,
                          struct arena *arena, const struct pki_path **ret, struct err *err) {
    struct pki_path *path = arena_alloc(arena, sizeof(*path));
    struct attempt attempt = {.leaf = chain->leaf->x509,
                              .intermediates = sk_X509_new_reserve(NULL, PKI_INTERMEDIATES_MAX),
                              .now_ms = now_ms};
    enum errc code = path != NULL && attempt.intermediates != NULL
                         ? pki_certificates_read(bundle, &attempt.authorities, NULL)
                         : ERR_NO_MEMORY;

    for (size_t i = 0; code == OK && i < chain->n_intermediates; i++) {
        CHECK(sk_X509_push(attempt.intermediates, chain->intermediates[i]->x509) > 0);
    }
    if (code == OK) {
        code = find_path(&attempt, arena, path, err);
    } else {
        code = code == ERR_NO_MEMORY ? err_default(err, code)
                                     : err_set(err, ERR_ACCESS_DENIED, PKI_UNTRUSTED);
    }
    sk_X509_free(attempt.intermediates);
    pki_certificates_free(attempt.authorities);
    ERR_clear_error();
    if (code == OK) {
        *ret = path;
    }
    return code;
}

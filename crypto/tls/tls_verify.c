#include "crypto/tls/tls_verify.h"

#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

/* Returns one of OpenSSL's X509_V_ codes. */
static int verdict_of(STACK_OF(X509) * authorities, STACK_OF(X509) * chain) {
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    int verdict = X509_V_ERR_OUT_OF_MEM;

    if (context != NULL &&
        X509_STORE_CTX_init(context, NULL, sk_X509_value(chain, 0), chain) == 1) {
        X509_STORE_CTX_set0_trusted_stack(context, authorities);
        if (sk_X509_num(authorities) > 1 &&
            tls_is_pin(sk_X509_value(authorities, sk_X509_num(authorities) - 1))) {
            X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        }
        if (X509_verify_cert(context) == 1) {
            verdict = X509_V_OK;
        } else if (X509_STORE_CTX_get_error(context) != X509_V_OK) {
            verdict = X509_STORE_CTX_get_error(context);
        }
    }
    X509_STORE_CTX_free(context);
    ERR_clear_error();
    return verdict;
}

enum errc tls_verify(const char *ca_path, const char *cert_path, struct err *err) {
    STACK_OF(X509) *authorities = NULL, *chain = NULL;
    enum errc code = tls_pem_read_certs(ca_path, "no authority in", &authorities, err);

    if (code == OK) {
        code = tls_pem_read_certs(cert_path, "no certificate in", &chain, err);
    }
    if (code == OK) {
        const int verdict = verdict_of(authorities, chain);
        if (verdict != X509_V_OK) {
            code = err_set(err, ERR_ACCESS_DENIED, "the authority in %s does not accept %s: %s",
                           ca_path, cert_path, X509_verify_cert_error_string(verdict));
        }
    }
    sk_X509_pop_free(authorities, X509_free);
    sk_X509_pop_free(chain, X509_free);
    return code;
}

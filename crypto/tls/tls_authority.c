/* Taking over an authority's certificate that came from a stranger, of tls.h. */
#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <limits.h>
#include <string.h>

enum { CERTIFICATES_MAX = 16 };

static void free_bio(BIO **bio) {
    (void)BIO_free(*bio);
}

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

/* Owned; NULL: none has it. */
static X509 *find(BIO *in, const uint8_t wanted[32]) {
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;

    for (int i = 0; i < CERTIFICATES_MAX; i++) {
        X509 *cert = PEM_read_bio_X509(in, NULL, tls_pem_no_passphrase, NULL);
        if (cert == NULL) {
            break;
        }
        if (X509_digest(cert, EVP_sha256(), digest, &len) == 1 && len == 32 &&
            digest_equal(digest, wanted, len)) {
            return cert;
        }
        X509_free(cert);
    }
    ERR_clear_error();
    return NULL;
}

/* *ret is owned. */
static enum errc find_by_text(const uint8_t *pem, size_t len, const char *fingerprint, X509 **ret,
                              struct err *err) {
    AUTO(free_bio) BIO *in = len <= INT_MAX ? BIO_new_mem_buf(pem, (int)len) : NULL;
    uint8_t wanted[32];

    if (!hex_decode(fingerprint, strlen(fingerprint), wanted, sizeof(wanted))) {
        return err_set(err, ERR_INVALID_PARAMETER, "a fingerprint must have 64 hexadecimal digits");
    }
    if (in == NULL) {
        ERR_clear_error();
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = find(in, wanted);
    return *ret != NULL
               ? OK
               : err_set(err, ERR_ACCESS_DENIED,
                         "the server's certificate authority does not match the fingerprint");
}

enum errc tls_authority_find(const uint8_t *pem, size_t len, const char *fingerprint,
                             struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;

    return find_by_text(pem, len, fingerprint, &cert, err);
}

enum errc tls_authority_keep(const uint8_t *pem, size_t len, const char *fingerprint,
                             const char *cert_path, struct err *err) {
    AUTO(free_bio) BIO *out = BIO_new(BIO_s_mem());
    AUTO(free_cert) X509 *cert = NULL;
    char *text = NULL;
    long text_len;
    enum errc code = find_by_text(pem, len, fingerprint, &cert, err);

    if (code != OK) {
        return code;
    }
    if (out == NULL || PEM_write_bio_X509(out, cert) != 1) {
        ERR_clear_error();
        return err_default(err, ERR_NO_MEMORY);
    }
    text_len = BIO_get_mem_data(out, &text);
    return key_file_create(cert_path, KEY_FILE_PUBLIC, text, (size_t)text_len, err);
}

enum tls_distrust tls_distrust_of(long verified) {
    switch (verified) {
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return TLS_DISTRUST_AUTHORITY;
    case X509_V_ERR_CERT_NOT_YET_VALID:
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return TLS_DISTRUST_TIME;
    default:
        return TLS_DISTRUST_NONE;
    }
}

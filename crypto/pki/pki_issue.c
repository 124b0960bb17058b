#include "crypto/pki/pki_issue.h"

#include "crypto/pki/pki_internal.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <string.h>

#define ISSUER_ORGANIZATION "Redoubt machines"

static void free_key(EVP_PKEY **key) {
    EVP_PKEY_free(*key);
    ERR_clear_error();
}

static void free_x509(X509 **x509) {
    X509_free(*x509);
    ERR_clear_error();
}

static void free_bio(BIO **bio) {
    (void)BIO_free(*bio);
}

/* Takes the result of an i2d function. */
static void append_der(struct buf *out, unsigned char *der, int len) {
    if (len > 0) {
        buf_append(out, der, (size_t)len);
    } else {
        out->failed = true;
    }
    OPENSSL_free(der);
}

static void append_certificate(struct buf *out, const X509 *x509) {
    unsigned char *der = NULL;
    const int len = i2d_X509(x509, &der);

    append_der(out, der, len);
}

/* --- keys --- */

enum errc pki_private_key_new(struct secret *ret, struct err *err) {
    AUTO(free_key) EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    AUTO(free_bio) BIO *out = BIO_new(BIO_s_secmem());
    char *text = NULL;

    if (key == NULL || out == NULL ||
        PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) != 1) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const long len = BIO_get_mem_data(out, &text);

    return secret_init_copy(ret, text, (size_t)len) ? OK : err_default(err, ERR_NO_MEMORY);
}

static enum errc read_private_key(void *arg, const char *label, const uint8_t *der, size_t len,
                                  struct err *err) {
    EVP_PKEY **key = arg;

    if (*key == NULL) {
        *key = d2i_AutoPrivateKey(NULL, &der, (long)len);
    }
    return OK;
}

enum errc pki_public_key_write(const struct secret *private_key, struct buf *out, struct err *err) {
    AUTO(free_key) EVP_PKEY *key = NULL;
    unsigned char *der = NULL;

    if (private_key->len == 0 ||
        pki_pem_each((const char *)private_key->data, private_key->len, read_private_key,
                     (void *)&key, NULL) != OK ||
        key == NULL) {
        return err_set(err, ERR_VALIDATION, "There is no private key without a passphrase.");
    }
    const int len = i2d_PUBKEY(key, &der);

    append_der(out, der, len);
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

/* Returns NULL unless the bytes are a P-256 key with an uncompressed point (RFC 5480). Only the
 * point reaches OpenSSL's parser as a variable part, because explicit curve parameters could keep
 * it busy for long. The parser checks that the point is on the curve. */
static EVP_PKEY *read_public_key(const struct secret *der) {
    static const uint8_t head[] = {0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2A, 0x86, 0x48,
                                   0xCE, 0x3D, 0x02, 0x01, 0x06, 0x08, 0x2A, 0x86, 0x48,
                                   0xCE, 0x3D, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04};
    enum { COORDINATES = 64 };
    const uint8_t *at = der->data;

    return der->len == sizeof(head) + COORDINATES && memcmp(at, head, sizeof(head)) == 0
               ? d2i_PUBKEY(NULL, &at, (long)der->len)
               : NULL;
}

static EVP_PKEY *authority_key(const struct secret *authority) {
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, authority->data, authority->len);
}

/* --- certificates --- */

static bool add_name(X509_NAME *name, const char *field, const char *value) {
    return X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, (const unsigned char *)value, -1,
                                      -1, 0) == 1;
}

static bool add_extension(X509 *x509, int nid, const char *value) {
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    const bool is_added = extension != NULL && X509_add_ext(x509, extension, -1) == 1;

    X509_EXTENSION_free(extension);
    return is_added;
}

/* The first bits make the number positive, and give all serial numbers the same length. */
static bool set_serial(X509 *x509, const uint8_t random[PKI_ISSUED_SERIAL]) {
    uint8_t bytes[PKI_ISSUED_SERIAL];

    memcpy(bytes, random, sizeof(bytes));
    bytes[0] = (uint8_t)((bytes[0] & 0x3F) | 0x40);
    return ASN1_STRING_set(X509_get_serialNumber(x509), bytes, sizeof(bytes)) == 1;
}

static bool fill(X509 *x509, const struct pki_order *order) {
    return X509_set_version(x509, X509_VERSION_3) == 1 && set_serial(x509, order->serial) &&
           add_name(X509_get_issuer_name(x509), "O", ISSUER_ORGANIZATION) &&
           add_name(X509_get_issuer_name(x509), "CN", order->issuer) &&
           add_name(X509_get_subject_name(x509), "CN", order->subject) &&
           ASN1_TIME_set(X509_getm_notBefore(x509), (time_t)(order->not_before_ms / 1000)) !=
               NULL &&
           ASN1_TIME_set(X509_getm_notAfter(x509), (time_t)(order->not_after_ms / 1000)) != NULL &&
           add_extension(x509, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(x509, NID_key_usage, "critical,digitalSignature");
}

enum errc pki_issue(const struct pki_order *order, struct buf *out, struct err *err) {
    AUTO(free_key) EVP_PKEY *key = read_public_key(order->public_key);
    AUTO(free_key) EVP_PKEY *authority = authority_key(order->authority);
    AUTO(free_x509) X509 *x509 = X509_new();

    if (key == NULL) {
        return err_set(err, ERR_VALIDATION,
                       "The public key must be an ECDSA P-256 key, as a SubjectPublicKeyInfo in "
                       "DER.");
    }
    if (authority == NULL || x509 == NULL || !fill(x509, order) ||
        X509_set_pubkey(x509, key) != 1 || X509_sign(x509, authority, NULL) <= 0) {
        return err_default(err, ERR_NO_MEMORY);
    }
    append_certificate(out, x509);
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

bool pki_is_issued_by(const struct pki_certificate *certificate, const struct secret *authority) {
    AUTO(free_key) EVP_PKEY *key = authority_key(authority);

    return key != NULL && X509_verify(certificate->x509, key) == 1;
}

/* --- bundles --- */

enum errc pki_bundle_to_der(const char *text, struct buf *out, struct err *err) {
    STACK_OF(X509) *certificates = NULL;
    const enum errc code = pki_certificates_read(text, &certificates, err);

    for (int i = 0; code == OK && i < sk_X509_num(certificates); i++) {
        append_certificate(out, sk_X509_value(certificates, i));
    }
    pki_certificates_free(certificates);
    ERR_clear_error();
    return code;
}

bool pki_bundle_to_pem(const uint8_t *der, size_t len, struct buf *out) {
    AUTO(free_bio) BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;

    for (size_t done = 0; bio != NULL && done < len;) {
        const uint8_t *at = der + done;
        AUTO(free_x509) X509 *x509 = d2i_X509(NULL, &at, (long)(len - done));

        if (x509 == NULL || PEM_write_bio_X509(bio, x509) != 1) {
            return false;
        }
        done = (size_t)(at - der);
    }
    if (bio == NULL) {
        return false;
    }
    const long text_len = BIO_get_mem_data(bio, &text);

    buf_append(out, text, (size_t)text_len);
    return !out->failed;
}

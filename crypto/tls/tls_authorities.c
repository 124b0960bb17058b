#include "crypto/tls/tls_authorities.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/key_file.h"
#include "crypto/tls/system_authorities.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <string.h>

#define SYSTEM_MARK "# The operating system's authorities follow.\n"

enum { WORD_MAX = 8 * 1024, DER_MAX = WORD_MAX / 4 * 3 };

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

static void free_certs(STACK_OF(X509) * *certs) {
    sk_X509_pop_free(*certs, X509_free);
}

static void free_bio(BIO **bio) {
    BIO_free(*bio);
}

static bool is_system(const char *word, size_t len) {
    return len == strlen(AUTHORITY_SYSTEM) && strncmp(word, AUTHORITY_SYSTEM, len) == 0;
}

X509 *tls_word_decode(const char *word, size_t len) {
    uint8_t der[DER_MAX];
    const uint8_t *at = der;
    const int n = len <= WORD_MAX ? EVP_DecodeBlock(der, (const uint8_t *)word, (int)len) : -1;
    X509 *cert = n > 0 ? d2i_X509(NULL, &at, n) : NULL;

    ERR_clear_error();
    return cert;
}

/* Returns the owned certificates of a PEM text, or NULL if one of them is damaged. */
static STACK_OF(X509) * parse(const char *text, size_t len) {
    AUTO(free_bio) BIO *bio = BIO_new_mem_buf(text, (int)len);
    STACK_OF(X509) *certs = sk_X509_new_null();
    X509 *cert = NULL;

    ERR_clear_error();
    while (bio != NULL && certs != NULL &&
           (cert = PEM_read_bio_X509(bio, NULL, tls_pem_no_passphrase, NULL)) != NULL &&
           sk_X509_push(certs, cert) > 0) {
    }
    if (cert != NULL || ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        X509_free(cert);
        free_certs(&certs);
        certs = NULL;
    }
    ERR_clear_error();
    return certs;
}

static bool write_pem(X509 *cert, struct buf *out) {
    AUTO(free_bio) BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;

    if (bio == NULL || cert == NULL || PEM_write_bio_X509(bio, cert) != 1) {
        return false;
    }
    const long len = BIO_get_mem_data(bio, &text);

    buf_append(out, text, (size_t)len);
    return !out->failed;
}

static void write_id(const X509 *cert, char out[AUTHORITY_ID + 1]) {
    uint8_t digest[DIGEST_SIZE] = {0};

    (void)X509_digest(cert, EVP_sha256(), digest, NULL);
    hex_encode(digest, AUTHORITY_ID / 2, out);
}

static void write_name(const X509_NAME *name, char *out, size_t size) {
    AUTO(free_bio) BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    const long len = bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253) > 0
                         ? BIO_get_mem_data(bio, &text)
                         : 0;

    (void)snprintf(out, size, "%.*s", (int)len, len > 0 ? text : "");
}

/* --- lists --- */

bool tls_authority_describe(const char *word, size_t len, struct tls_authority *ret) {
    AUTO(free_cert) X509 *cert = tls_word_decode(word, len);
    struct tm end;

    *ret = (struct tls_authority){
        .id = AUTHORITY_SYSTEM, .subject = "the operating system's authorities", .is_root = true};
    if (cert == NULL || ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) != 1) {
        return is_system(word, len);
    }
    write_id(cert, ret->id);
    write_name(X509_get_subject_name(cert), ret->subject, sizeof(ret->subject));
    ret->ends_s = timegm(&end);
    ret->is_root = X509_self_signed(cert, 0) == 1;
    ERR_clear_error();
    return true;
}

void tls_authorities_ids(const char *list, char out[AUTHORITY_IDS]) {
    struct tls_authority authority;
    const char *word;
    size_t len;

    out[0] = '\0';
    while (tls_hosts_next(&list, &word, &len)) {
        if (tls_authority_describe(word, len, &authority)) {
            (void)tls_hosts_append(out, AUTHORITY_IDS, authority.id, strlen(authority.id));
        }
    }
}

bool tls_authorities_add(char list[AUTHORITIES_TEXT], const char *word, size_t len) {
    const size_t used = strlen(list);
    const char *rest = list, *listed;
    size_t listed_len;

    while (tls_hosts_next(&rest, &listed, &listed_len)) {
        if (listed_len == len && strncmp(listed, word, len) == 0) {
            return true;
        }
    }
    if (used + 1 + len >= AUTHORITIES_TEXT) {
        return false;
    }
    (void)snprintf(list + used, AUTHORITIES_TEXT - used, "%s%.*s", used > 0 ? "," : "", (int)len,
                   word);
    return true;
}

static bool add_certificate(char list[AUTHORITIES_TEXT], const X509 *cert) {
    uint8_t der[DER_MAX], *end = der, word[WORD_MAX + 1];
    const int len = i2d_X509(cert, NULL);

    return len > 0 && len <= DER_MAX && i2d_X509(cert, &end) == len &&
           tls_authorities_add(list, (const char *)word, (size_t)EVP_EncodeBlock(word, der, len));
}

/* Windows exports a certificate in DER. Returns false if the file is not such a certificate. */
static bool add_der_file(const char *path, char list[AUTHORITIES_TEXT]) {
    AUTO(secret_fini) struct secret der = {NULL, 0};
    const bool is_read = key_file_read_bytes(path, KEY_FILE_PUBLIC, DER_MAX, &der, NULL) == OK;
    const uint8_t *at = der.data;
    AUTO(free_cert) X509 *cert = is_read && der.len > 0 ? d2i_X509(NULL, &at, (long)der.len) : NULL;

    ERR_clear_error();
    return cert != NULL && add_certificate(list, cert);
}

enum errc tls_authorities_read(const char *path, char list[AUTHORITIES_TEXT], struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};

    if (add_der_file(path, list)) {
        return OK;
    }
    const enum errc code = tls_pem_read_text(path, false, &text, err);

    if (code != OK) {
        return code;
    }
    const char *mark = memmem(text.data, text.len, SYSTEM_MARK, strlen(SYSTEM_MARK));
    const char *start = (const char *)text.data;
    AUTO(free_certs)
    STACK_OF(X509) *certs = parse(start, mark != NULL ? (size_t)(mark - start) : text.len);
    bool fits =
        mark == NULL || tls_authorities_add(list, AUTHORITY_SYSTEM, strlen(AUTHORITY_SYSTEM));

    if (certs == NULL || (mark == NULL && sk_X509_num(certs) == 0)) {
        return err_set(err, ERR_CRYPTO, "%s has no certificate in PEM or DER, or a damaged one",
                       path);
    }
    for (int i = 0; fits && i < sk_X509_num(certs); i++) {
        fits = add_certificate(list, sk_X509_value(certs, i));
    }
    return fits ? OK
                : err_set(err, ERR_LIMIT_EXCEEDED, "%s has more than %d KiB of certificates", path,
                          AUTHORITIES_TEXT / 1024);
}

enum errc tls_authorities_write(const char *list, struct buf *out, struct err *err) {
    bool has_system = false;
    const char *word;
    size_t len;

    while (tls_hosts_next(&list, &word, &len)) {
        AUTO(free_cert) X509 *cert = tls_word_decode(word, len);

        has_system = has_system || is_system(word, len);
        if (!is_system(word, len) && !write_pem(cert, out)) {
            return err_set(err, ERR_MALFORMED, "the list of authorities is damaged");
        }
    }
    if (has_system) {
        buf_append_str(out, SYSTEM_MARK);
    }
    return has_system ? tls_file_read(tls_system_authorities(), out, err) : OK;
}

/* --- chains --- */

/* `first` may be NULL. */
static bool write_chain(X509 *first, STACK_OF(X509) * others, char out[TLS_CHAIN_TEXT]) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, TLS_CHAIN_TEXT - 1);
    bool is_whole = first == NULL || write_pem(first, &text);

    for (int i = 0; is_whole && i < sk_X509_num(others); i++) {
        is_whole = write_pem(sk_X509_value(others, i), &text);
    }
    is_whole = is_whole && text.len > 0;
    (void)snprintf(out, TLS_CHAIN_TEXT, "%.*s", is_whole ? (int)text.len : 0,
                   is_whole ? (const char *)text.data : "");
    return is_whole;
}

bool tls_context_chain(const struct tls_context *context, char out[TLS_CHAIN_TEXT]) {
    STACK_OF(X509) *others = NULL;

    (void)SSL_CTX_get0_chain_certs(context->ctx, &others);
    return write_chain(SSL_CTX_get0_certificate(context->ctx), others, out);
}

enum errc tls_chain_read(const char *path, char out[TLS_CHAIN_TEXT], struct err *err) {
    AUTO(free_certs) STACK_OF(X509) *certs = NULL;
    const enum errc code = tls_pem_read_certs(path, "no certificate in", &certs, err);

    return code != OK || write_chain(NULL, certs, out)
               ? code
               : err_set(err, ERR_LIMIT_EXCEEDED, "%s has more than %d KiB of certificates", path,
                         TLS_CHAIN_TEXT / 1024);
}

/* Verifies the chain against one word of a list. Returns one of OpenSSL's X509_V_ codes. */
static int verify_by(STACK_OF(X509) * chain, const char *word, size_t len) {
    AUTO(free_cert) X509 *authority = tls_word_decode(word, len);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    int verdict = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;

    if (store != NULL && context != NULL &&
        (authority != NULL ? X509_STORE_add_cert(store, authority)
                           : X509_STORE_load_file(store, tls_system_authorities())) == 1 &&
        X509_STORE_CTX_init(context, store, sk_X509_value(chain, 0), chain) == 1 &&
        X509_STORE_CTX_set_default(context, "ssl_server") == 1) {
        const bool is_accepted = X509_verify_cert(context) == 1;
        const int error = X509_STORE_CTX_get_error(context);

        verdict = is_accepted ? X509_V_OK : error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
    }
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    ERR_clear_error();
    return verdict;
}

static bool means_other_issuer(int verdict) {
    return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
           verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
           verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
           verdict == X509_V_ERR_CERT_SIGNATURE_FAILURE;
}

enum errc tls_chain_verify(const char *chain, const char *list, char out_id[AUTHORITY_ID + 1],
                           struct err *err) {
    AUTO(free_certs) STACK_OF(X509) *certs = parse(chain, strlen(chain));
    struct tls_authority authority;
    int fault = X509_V_OK;
    const char *word;
    size_t len;

    out_id[0] = '\0';
    if (sk_X509_num(certs) <= 0) {
        return err_set(err, ERR_ACCESS_DENIED, "it is not a certificate in PEM");
    }
    while (tls_hosts_next(&list, &word, &len) && tls_authority_describe(word, len, &authority)) {
        const int verdict = verify_by(certs, word, len);

        if (verdict == X509_V_OK) {
            memcpy(out_id, authority.id, sizeof(authority.id));
            return OK;
        }
        fault = means_other_issuer(verdict) ? fault : verdict;
    }
    if (fault != X509_V_OK) {
        return err_set(err, ERR_ACCESS_DENIED, "its chain is not valid (%s)",
                       X509_verify_cert_error_string(fault));
    }
    write_name(X509_get_issuer_name(sk_X509_value(certs, sk_X509_num(certs) - 1)),
               authority.subject, sizeof(authority.subject));
    return err_set(err, ERR_ACCESS_DENIED,
                   "its chain ends at an authority that clients do not trust (%s)",
                   authority.subject);
}

bool tls_chain_id(const char *chain, char out[AUTHORITY_ID + 1]) {
    AUTO(free_certs) STACK_OF(X509) *certs = parse(chain, strlen(chain));

    if (sk_X509_num(certs) <= 0) {
        return false;
    }
    write_id(sk_X509_value(certs, 0), out);
    return true;
}

bool tls_chain_has_host(const char *chain, const char *host) {
    AUTO(free_bio) BIO *bio = BIO_new_mem_buf(chain, -1);
    AUTO(free_cert)
    X509 *cert = bio != NULL ? PEM_read_bio_X509(bio, NULL, tls_pem_no_passphrase, NULL) : NULL;

    return tls_covers_host(cert, host, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
}

bool tls_chain_has_key(const char *chain, const struct buf *key) {
    static char no_passphrase[] = "";
    AUTO(free_certs) STACK_OF(X509) *certs = parse(chain, strlen(chain));
    AUTO(free_bio) BIO *bio = key->len > 0 ? BIO_new_mem_buf(key->data, (int)key->len) : NULL;
    EVP_PKEY *private =
        bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, NULL, no_passphrase) : NULL;
    const bool fits = private != NULL && sk_X509_num(certs) > 0 &&
                      X509_check_private_key(sk_X509_value(certs, 0), private) == 1;

    EVP_PKEY_free(private);
    ERR_clear_error();
    return fits;
}

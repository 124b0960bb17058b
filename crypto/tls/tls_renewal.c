#include "crypto/tls/tls_renewal.h"

#include "base/bytes.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

/* This text precedes the request in a proof, so that no other signature of the key is a proof. */
static const char proof_label[] = "Redoubt certificate renewal\n";

enum { SIGNATURE_MAX = 128 };

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

static void free_key(EVP_PKEY **key) {
    EVP_PKEY_free(*key);
}

static void free_bio(BIO **bio) {
    (void)BIO_free(*bio);
}

static void free_digest(EVP_MD_CTX **digest) {
    EVP_MD_CTX_free(*digest);
}

static void add_host(void *hosts, const char *host) {
    (void)tls_hosts_add(hosts, host);
}

static bool is_made_by_redoubt(const X509 *cert) {
    char organization[16] = "";

    return X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_organizationName,
                                     organization, sizeof(organization)) > 0 &&
           strcmp(organization, "Redoubt") == 0;
}

static enum errc find_facts(const char *ca_path, X509 *cert, struct tls_facts *ret,
                            struct err *err) {
    STACK_OF(X509) *authorities = NULL;
    const enum errc code = tls_pem_read_certs(ca_path, "no authority in", &authorities, err);
    struct tm end = {.tm_year = 70, .tm_mday = 1};

    *ret = (struct tls_facts){.is_own = false};
    for (int i = 0; code == OK && i < sk_X509_num(authorities) && !ret->is_own; i++) {
        ret->is_own = is_made_by_redoubt(cert) &&
                      X509_verify(cert, X509_get0_pubkey(sk_X509_value(authorities, i))) == 1;
    }
    sk_X509_pop_free(authorities, X509_free);
    (void)ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end);
    ret->ends_s = timegm(&end);
    if (!tls_name_of(cert, &ret->name)) {
        ret->name = (struct tls_name){.node = 0};
    }
    tls_hosts_of(cert, add_host, ret->hosts);
    ERR_clear_error();
    return code;
}

enum errc tls_facts_read(const struct tls_files *files, struct tls_facts *ret, struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;
    const enum errc code = tls_pem_read_cert(files->cert_path, &cert, err);

    return code == OK ? find_facts(files->ca_path, cert, ret, err) : code;
}

/* Moves the text that a PEM writer has left in `bio` to `out`. */
static bool take_text(BIO *bio, struct buf *out) {
    char *data = NULL;
    const long len = BIO_get_mem_data(bio, &data);

    buf_append(out, data, len > 0 ? (size_t)len : 0);
    buf_append_u8(out, '\0');
    return len > 0 && !out->failed && BIO_reset(bio) == 1;
}

static bool prove(EVP_PKEY *key, const char *request, struct buf *out) {
    AUTO(free_digest) EVP_MD_CTX *digest = EVP_MD_CTX_new();
    uint8_t signature[SIGNATURE_MAX];
    char text[2 * SIGNATURE_MAX + 1];
    size_t len = sizeof(signature);

    if (digest == NULL || EVP_DigestSignInit(digest, NULL, EVP_sha256(), NULL, key) != 1 ||
        EVP_DigestSignUpdate(digest, proof_label, strlen(proof_label)) != 1 ||
        EVP_DigestSignUpdate(digest, request, strlen(request)) != 1 ||
        EVP_DigestSignFinal(digest, signature, &len) != 1) {
        return false;
    }
    hex_encode(signature, len, text);
    buf_append(out, text, 2 * len + 1);
    return !out->failed;
}

enum errc tls_renewal_begin(const struct tls_files *files, struct tls_renewal *ret,
                            struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;
    AUTO(free_key) EVP_PKEY *former = NULL;
    AUTO(free_bio) BIO *text = BIO_new(BIO_s_secmem());
    AUTO(free_key) EVP_PKEY *key = text != NULL ? tls_request_make(text) : NULL;
    enum errc code = tls_pem_read_cert(files->cert_path, &cert, err);

    buf_init(&ret->certificate, TLS_RENEWAL_TEXT);
    buf_init(&ret->request, TLS_RENEWAL_TEXT);
    buf_init(&ret->proof, TLS_RENEWAL_TEXT);
    buf_init(&ret->key, TLS_RENEWAL_TEXT);
    code = code == OK ? tls_pem_read_key(files->key_path, &former, err) : code;
    if (code != OK) {
        return code;
    }
    const bool is_made =
        key != NULL && take_text(text, &ret->request) && PEM_write_bio_X509(text, cert) == 1 &&
        take_text(text, &ret->certificate) &&
        PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) == 1 &&
        take_text(text, &ret->key) && prove(former, (const char *)ret->request.data, &ret->proof);

    return is_made ? OK : tls_pem_failed(err, "cannot request a successor of", files->cert_path);
}

void tls_renewal_fini(struct tls_renewal *renewal) {
    buf_fini(&renewal->certificate);
    buf_fini(&renewal->request);
    buf_fini(&renewal->proof);
    buf_fini(&renewal->key);
}

static bool is_proof(const X509 *cert, const char *request, const char *proof) {
    AUTO(free_digest) EVP_MD_CTX *digest = EVP_MD_CTX_new();
    const size_t len = strlen(proof) / 2;
    uint8_t signature[SIGNATURE_MAX];

    return digest != NULL && len <= sizeof(signature) &&
           hex_decode(proof, strlen(proof), signature, len) &&
           EVP_DigestVerifyInit(digest, NULL, EVP_sha256(), NULL, X509_get0_pubkey(cert)) == 1 &&
           EVP_DigestVerifyUpdate(digest, proof_label, strlen(proof_label)) == 1 &&
           EVP_DigestVerifyUpdate(digest, request, strlen(request)) == 1 &&
           EVP_DigestVerifyFinal(digest, signature, len) == 1;
}

enum errc tls_renewal_verify(const char *ca_path, const char *certificate, const char *request,
                             const char *proof, struct tls_facts *ret, struct err *err) {
    AUTO(free_bio) BIO *text = BIO_new_mem_buf(certificate, -1);
    AUTO(free_cert) X509 *cert = text != NULL ? PEM_read_bio_X509(text, NULL, NULL, NULL) : NULL;
    const enum errc code = cert != NULL ? find_facts(ca_path, cert, ret, err) : OK;
    const bool is_valid =
        code == OK && cert != NULL && ret->is_own && is_proof(cert, request, proof);

    ERR_clear_error();
    return code != OK || is_valid
               ? code
               : err_set(err, ERR_ACCESS_DENIED,
                         "The certificate is not one that this authority has issued, or its key "
                         "has not signed the request.");
}

#include "crypto/tls/tls_renewal.h"

#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"
#include "crypto/tls/tls_proof.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

/* This text precedes the request in a proof, so that no other signature of the key is a proof. */
static const char proof_label[] = "Redoubt certificate renewal\n";

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

static void free_key(EVP_PKEY **key) {
    EVP_PKEY_free(*key);
}

static void free_bio(BIO **bio) {
    (void)BIO_free(*bio);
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

static void find_facts(const char *ca_path, X509 *cert, struct tls_facts *ret) {
    const int voucher = is_made_by_redoubt(cert) ? tls_find_voucher(ca_path, cert) : -1;
    struct tm end = {.tm_year = 70, .tm_mday = 1};

    *ret = (struct tls_facts){.is_own = voucher >= 0, .is_of_first = voucher == 0};
    (void)ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end);
    ret->ends_s = timegm(&end);
    if (!tls_name_of(cert, &ret->name)) {
        ret->name = (struct tls_name){.node = 0};
    }
    tls_hosts_of(cert, add_host, ret->hosts);
    ERR_clear_error();
}

enum errc tls_facts_read(const struct tls_files *files, struct tls_facts *ret, struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;
    const enum errc code = tls_pem_read_cert(files->cert_path, &cert, err);

    if (code == OK) {
        find_facts(files->ca_path, cert, ret);
    }
    return code;
}

/* Moves the text that a PEM writer has left in `bio` to `out`. */
static bool take_text(BIO *bio, struct buf *out) {
    char *data = NULL;
    const long len = BIO_get_mem_data(bio, &data);

    buf_append(out, data, len > 0 ? (size_t)len : 0);
    buf_append_u8(out, '\0');
    return len > 0 && !out->failed && BIO_reset(bio) == 1;
}

enum errc tls_renewal_begin(const struct tls_files *files, struct tls_renewal *ret,
                            struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;
    AUTO(free_bio) BIO *text = BIO_new(BIO_s_secmem());
    AUTO(free_key) EVP_PKEY *key = text != NULL ? tls_request_make(text) : NULL;
    enum errc code = tls_pem_read_cert(files->cert_path, &cert, err);

    buf_init(&ret->certificate, TLS_RENEWAL_TEXT);
    buf_init(&ret->request, TLS_RENEWAL_TEXT);
    buf_init(&ret->proof, TLS_RENEWAL_TEXT);
    buf_init(&ret->key, TLS_RENEWAL_TEXT);
    if (code != OK) {
        return code;
    }
    const bool is_made = key != NULL && take_text(text, &ret->request) &&
                         PEM_write_bio_X509(text, cert) == 1 &&
                         take_text(text, &ret->certificate) &&
                         PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) == 1 &&
                         take_text(text, &ret->key);
    char proof[TLS_PROOF_TEXT + 1];

    if (!is_made) {
        return tls_pem_failed(err, "cannot request a successor of", files->cert_path);
    }
    code =
        tls_proof_make(files->key_path, proof_label, (const char *)ret->request.data, proof, err);
    buf_append(&ret->proof, proof, strlen(proof) + 1);
    return code == OK && ret->proof.failed ? err_default(err, ERR_NO_MEMORY) : code;
}

void tls_renewal_fini(struct tls_renewal *renewal) {
    buf_fini(&renewal->certificate);
    buf_fini(&renewal->request);
    buf_fini(&renewal->proof);
    buf_fini(&renewal->key);
}

enum errc tls_renewal_verify(const char *ca_path, const char *certificate, const char *request,
                             const char *proof, struct tls_facts *ret, struct err *err) {
    AUTO(free_bio) BIO *text = BIO_new_mem_buf(certificate, -1);
    AUTO(free_cert)
    X509 *cert = text != NULL ? PEM_read_bio_X509(text, NULL, tls_pem_no_passphrase, NULL) : NULL;

    ERR_clear_error();
    *ret = (struct tls_facts){.is_own = false};
    if (cert != NULL) {
        find_facts(ca_path, cert, ret);
    }
    return ret->is_own && tls_is_proof(cert, proof_label, request, proof)
               ? OK
               : err_set(err, ERR_ACCESS_DENIED,
                         "The certificate is not one that this authority has issued, or its key "
                         "has not signed the request.");
}

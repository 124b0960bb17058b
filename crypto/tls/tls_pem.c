#include "crypto/tls/tls_pem.h"

#include "base/limits.h"
#include "base/text_file.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_preload.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <unistd.h>

enum { DNS_LABEL_MAX = 63 };

bool tls_region_is_valid(const char *region, size_t len) {
    for (size_t i = 0; i < len; i++) {
        char c = region[i];
        bool is_inner = i > 0 && i + 1 < len;
        if (!((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || (c == '-' && is_inner))) {
            return false;
        }
    }
    return len > 0 && len <= DNS_LABEL_MAX;
}

enum errc tls_pem_failed(struct err *err, const char *what, const char *path) {
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());

    (void)err_set(err, ERR_CRYPTO, "%s %s%s%s", what, path, reason ? ": " : "",
                  reason ? reason : "");
    ERR_clear_error();
    return ERR_CRYPTO;
}

int tls_pem_no_passphrase(char *out, int size, int writing, void *arg) {
    (void)out, (void)size, (void)writing, (void)arg;
    return -1;
}

/* Removes leading blanks from each line. OpenSSL ignores an indented certificate, which is what
 * pasting from a document often produces. */
static void drop_indents(struct secret *text) {
    bool is_begin = true;
    size_t to = 0;

    for (size_t from = 0; from < text->len; from++) {
        const uint8_t c = text->data[from];
        if (!is_begin || (c != ' ' && c != '\t')) {
            text->data[to++] = c;
            is_begin = c == '\n';
        }
    }
    wipe(text->data + to, text->len - to);
    text->len = to;
}

enum errc tls_pem_read_text(const char *path, bool is_private, struct secret *ret,
                            struct err *err) {
    enum errc code =
        key_file_read(path, is_private ? KEY_FILE_PRIVATE : KEY_FILE_PUBLIC, LIMIT_PEM, ret, err);

    if (code == OK) {
        text_plain(ret);
        drop_indents(ret);
    }
    return code;
}

/* An open PEM file. `bio` reads from `text`. */
struct pem {
    struct secret text;
    BIO *bio;
};

static enum errc open_pem(const char *path, bool is_private, struct pem *ret, struct err *err) {
    const enum errc errc = tls_pem_read_text(path, is_private, &ret->text, err);

    if (errc != OK) {
        return errc;
    }
    ret->bio = BIO_new_mem_buf(ret->text.data, (int)ret->text.len);
    if (ret->bio == NULL) {
        ERR_clear_error();
        secret_fini(&ret->text);
        return err_default(err, ERR_NO_MEMORY);
    }
    return OK;
}

/* Closes the file. If `is_read` is false, returns an error whose message begins with `what`. */
static enum errc close_pem(struct pem *pem, bool is_read, const char *what, const char *path,
                           struct err *err) {
    (void)BIO_free(pem->bio);
    secret_fini(&pem->text);
    return is_read ? OK : tls_pem_failed(err, what, path);
}

enum errc tls_pem_read_key(const char *path, EVP_PKEY **ret, struct err *err) {
    struct pem pem;
    enum errc errc = open_pem(path, true, &pem, err);

    if (errc != OK) {
        return errc;
    }
    *ret = tls_preloaded_key(&pem.text);
    if (*ret == NULL) {
        *ret = PEM_read_bio_PrivateKey(pem.bio, NULL, tls_pem_no_passphrase, NULL);
    }
    return close_pem(&pem, *ret != NULL, "no private key in", path, err);
}

enum errc tls_pem_read_public_key(const char *path, EVP_PKEY **ret, struct err *err) {
    struct pem pem;
    enum errc errc = open_pem(path, false, &pem, err);

    if (errc != OK) {
        return errc;
    }
    *ret = PEM_read_bio_PUBKEY(pem.bio, NULL, tls_pem_no_passphrase, NULL);
    return close_pem(&pem, *ret != NULL, "no public key in", path, err);
}

enum errc tls_pem_read_cert(const char *path, X509 **ret, struct err *err) {
    struct pem pem;
    enum errc errc = open_pem(path, false, &pem, err);

    if (errc != OK) {
        return errc;
    }
    *ret = tls_preloaded_cert(&pem.text);
    if (*ret == NULL) {
        *ret = PEM_read_bio_X509(pem.bio, NULL, tls_pem_no_passphrase, NULL);
    }
    return close_pem(&pem, *ret != NULL, "no certificate in", path, err);
}

/* Reads all certificates. Returns false if there is none, or if one is malformed. */
static bool read_certs(BIO *bio, STACK_OF(X509) * certs) {
    X509 *cert = PEM_read_bio_X509_AUX(bio, NULL, tls_pem_no_passphrase, NULL);
    unsigned long reason;

    for (; cert != NULL; cert = PEM_read_bio_X509(bio, NULL, tls_pem_no_passphrase, NULL)) {
        if (sk_X509_push(certs, cert) == 0) {
            X509_free(cert);
            return false;
        }
    }
    reason = ERR_peek_last_error();
    if (sk_X509_num(certs) == 0 || ERR_GET_LIB(reason) != ERR_LIB_PEM ||
        ERR_GET_REASON(reason) != PEM_R_NO_START_LINE) {
        return false;
    }
    ERR_clear_error();
    return true;
}

static bool take_preloaded(const struct secret *text, STACK_OF(X509) * certs) {
    X509 *cert = tls_preloaded_cert(text);

    if (cert != NULL && sk_X509_push(certs, cert) != 0) {
        return true;
    }
    X509_free(cert);
    return false;
}

enum errc tls_pem_read_certs(const char *path, const char *what, STACK_OF(X509) * *ret,
                             struct err *err) {
    STACK_OF(X509) *certs = sk_X509_new_null();
    struct pem pem;
    enum errc errc =
        certs != NULL ? open_pem(path, false, &pem, err) : err_default(err, ERR_NO_MEMORY);

    if (errc == OK) {
        const bool is_read = take_preloaded(&pem.text, certs) || read_certs(pem.bio, certs);
        errc = close_pem(&pem, is_read, what, path, err);
    }
    if (errc == OK) {
        *ret = certs;
    } else {
        sk_X509_pop_free(certs, X509_free);
    }
    return errc;
}

static enum errc write_bio(const char *path, enum key_file_kind kind, BIO *bio, struct err *err) {
    char *data = NULL;
    long len = BIO_get_mem_data(bio, &data);

    return len <= 0 ? tls_pem_failed(err, "cannot encode", path)
                    : key_file_create(path, kind, data, (size_t)len, err);
}

enum errc tls_pem_write_key(const char *key_path, EVP_PKEY *key, struct err *err) {
    BIO *bio = BIO_new(BIO_s_secmem());
    enum errc errc;

    if (bio == NULL || PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) != 1) {
        errc = tls_pem_failed(err, "cannot encode", key_path);
    } else {
        errc = write_bio(key_path, KEY_FILE_PRIVATE, bio, err);
    }
    (void)BIO_free(bio);
    return errc;
}

enum errc tls_pem_write_pair(const char *cert_path, X509 *cert, const char *key_path, EVP_PKEY *key,
                             struct err *err) {
    BIO *bio = BIO_new(BIO_s_mem());
    enum errc errc;

    if (bio == NULL || PEM_write_bio_X509(bio, cert) != 1) {
        errc = tls_pem_failed(err, "cannot encode", cert_path);
        goto out;
    }
    errc = tls_pem_write_key(key_path, key, err);
    if (errc != OK) {
        goto out;
    }
    errc = write_bio(cert_path, KEY_FILE_PUBLIC, bio, err);
    if (errc != OK) {
        (void)unlink(key_path); /* this call has just created the file */
    }
out:
    (void)BIO_free(bio);
    return errc;
}

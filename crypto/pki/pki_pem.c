/* Reads the PEM format (RFC 7468). OpenSSL's own reader silently skips an indented block, and a
 * skipped CRL would leave certificates unrevoked. */
#include "base/wipe.h"
#include "crypto/pki/pki_internal.h"

#include <openssl/err.h>

#include <string.h>

#define BEGIN  "-----BEGIN "
#define END    "-----END "
#define DASHES "-----"

enum { LABEL_MAX = 63 };

static const char *find(const char *at, const char *end, const char *word) {
    return at != NULL ? memmem(at, (size_t)(end - at), word, strlen(word)) : NULL;
}

static enum errc damaged(struct err *err) {
    return err_set(err, ERR_VALIDATION,
                   "A PEM block is damaged or incomplete. Send the file's text unchanged.");
}

static enum errc visit_block(const char *label, const char *at, const char *end,
                             pki_block_fn *visit, void *arg, struct err *err) {
    const size_t room = (size_t)(end - at) + 1;
    char *text = wipe_malloc(2 * room);
    size_t len = 0;
    size_t der_len = 0;

    if (text == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (; at < end; at++) {
        if (*at != ' ' && *at != '\t' && *at != '\r' && *at != '\n') {
            text[len++] = *at;
        }
    }
    uint8_t *der = (uint8_t *)text + room;
    const enum errc code = base64_decode(text, len, der, &der_len)
                               ? visit(arg, label, der, der_len, err)
                               : damaged(err);

    wipe_free(text);
    return code;
}

enum errc pki_pem_each(const char *text, size_t len, pki_block_fn *visit, void *arg,
                       struct err *err) {
    const char *end = text + len;
    const char *at = find(text, end, BEGIN);
    enum errc code = OK;

    if (at == NULL) {
        return err_set(err, ERR_VALIDATION,
                       "The data is not in PEM format: it has no line that begins with "
                       "\"-----BEGIN\".");
    }
    while (code == OK && at != NULL) {
        const char *name = at + strlen(BEGIN);
        const char *dashes = find(name, end, DASHES);
        const char *body = dashes != NULL ? dashes + strlen(DASHES) : NULL;
        const char *stop = find(body, end, END);
        char label[LABEL_MAX + 1] = "";

        if (stop == NULL || dashes - name > LABEL_MAX) {
            return damaged(err);
        }
        for (size_t i = 0; name + i < dashes; i++) {
            label[i] = (char)(name[i] >= ' ' && name[i] <= '~' ? name[i] : '?');
        }
        code = visit_block(label, body, stop, visit, arg, err);
        at = find(stop, end, BEGIN);
    }
    return code;
}

static enum errc add_certificate(void *arg, const char *label, const uint8_t *der, size_t len,
                                 struct err *err) {
    STACK_OF(X509) *certificates = arg;
    const char *fault = NULL;

    if (strcmp(label, "CERTIFICATE") != 0) {
        return err_set(err, ERR_VALIDATION,
                       "The bundle has a PEM block of the type %s. Send only certificates.", label);
    }
    X509 *x509 = pki_x509_parse(der, len, &fault);

    if (x509 == NULL) {
        return err_set(err, ERR_VALIDATION, "Certificate %d of the bundle %s.",
                       sk_X509_num(certificates) + 1, fault);
    }
    if (sk_X509_push(certificates, x509) <= 0) {
        X509_free(x509);
        return err_default(err, ERR_NO_MEMORY);
    }
    return OK;
}

enum errc pki_certificates_read(const char *text, STACK_OF(X509) * *ret, struct err *err) {
    STACK_OF(X509) *certificates = sk_X509_new_null();
    const enum errc code =
        certificates != NULL ? pki_pem_each(text, strlen(text), add_certificate, certificates, err)
                             : err_default(err, ERR_NO_MEMORY);

    ERR_clear_error();
    if (code != OK) {
        pki_certificates_free(certificates);
        return code;
    }
    *ret = certificates;
    return OK;
}

void pki_certificates_free(void *certificates) {
    sk_X509_pop_free(certificates, X509_free);
}

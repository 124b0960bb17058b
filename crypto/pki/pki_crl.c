/* Certificate revocation lists (RFC 5280, section 5).
 *
 * OpenSSL parses a list once, when it is imported. Each later request only walks over the list's
 * DER, without an allocation for each entry, so that the largest list needs no cache. The walk does
 * not verify the signature: an administrator has imported the list, and it can only deny. */
#include "crypto/pki/pki_der.h"
#include "crypto/pki/pki_internal.h"
#include "crypto/pki/pki_trust.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <string.h>

#define CRL_LABEL "X509 CRL"

/* --- the walk --- */

/* Finds the issuer and the entries of a CertificateList. The entries are empty if it has none. */
static bool open_list(const uint8_t *der, size_t len, struct der_span *issuer,
                      struct der_span *entries) {
    struct der_span all = {der, der + len};
    struct der_element list;
    struct der_element signed_part;
    struct der_element field;

    if (!pki_der_take(&all, &list) || !pki_der_take(&list.content, &signed_part) ||
        !pki_der_take(&signed_part.content, &field)) {
        return false;
    }
    /* The optional version precedes the algorithm, which precedes the issuer. */
    if ((field.tag == V_ASN1_INTEGER && !pki_der_take(&signed_part.content, &field)) ||
        !pki_der_take(&signed_part.content, &field)) {
        return false;
    }
    *issuer = field.whole;
    *entries = (struct der_span){NULL, NULL};
    /* Only the entries are a SEQUENCE among the remaining fields. */
    while (pki_der_take(&signed_part.content, &field)) {
        if (field.tag == DER_SEQUENCE) {
            *entries = field.content;
        }
    }
    return signed_part.content.at == signed_part.content.end;
}

/* Returns the bytes of a number without its leading zeros. */
static struct der_span magnitude(struct der_span number) {
    while (number.at < number.end && *number.at == 0) {
        number.at++;
    }
    return number;
}

/* A delta CRL uses the reason removeFromCRL for a certificate that is no longer on hold. */
static bool is_removal(const struct der_element *entry) {
    const uint8_t *at = entry->whole.at;
    X509_REVOKED *revoked = d2i_X509_REVOKED(NULL, &at, entry->whole.end - at);
    ASN1_ENUMERATED *reason =
        revoked != NULL ? X509_REVOKED_get_ext_d2i(revoked, NID_crl_reason, NULL, NULL) : NULL;
    const bool removes =
        reason != NULL && ASN1_ENUMERATED_get(reason) == CRL_REASON_REMOVE_FROM_CRL;

    ASN1_ENUMERATED_free(reason);
    X509_REVOKED_free(revoked);
    return removes;
}

/* Returns false if the entries cannot be read. With a NULL `serial`, it checks only that. */
static bool search(struct der_span entries, const ASN1_INTEGER *serial, bool *ret_is_listed) {
    const uint8_t *bytes = serial != NULL ? ASN1_STRING_get0_data(serial) : (const uint8_t *)"";
    const struct der_span wanted = magnitude(
        (struct der_span){bytes, bytes + (serial != NULL ? ASN1_STRING_length(serial) : 0)});
    struct der_element entry;
    struct der_element number;

    while (pki_der_take(&entries, &entry)) {
        if (!pki_der_take(&entry.content, &number) || number.tag != V_ASN1_INTEGER) {
            return false;
        }
        const struct der_span found = magnitude(number.content);

        if (serial != NULL && found.end - found.at == wanted.end - wanted.at &&
            memcmp(found.at, wanted.at, (size_t)(found.end - found.at)) == 0 &&
            !is_removal(&entry)) {
            *ret_is_listed = true;
        }
    }
    return entries.at == entries.end;
}

/* The data is DER if it is exactly one SEQUENCE. */
static enum errc each_list(const uint8_t *data, size_t len, pki_block_fn *visit, void *arg,
                           struct err *err) {
    struct der_span all = {data, data + len};
    struct der_element list;
    const bool is_der = pki_der_take(&all, &list) && list.tag == DER_SEQUENCE && all.at == all.end;
    enum errc code;

    if (is_der) {
        code = visit(arg, CRL_LABEL, data, len, err);
    } else if (memmem(data, len, "-----BEGIN ", strlen("-----BEGIN ")) != NULL) {
        code = pki_pem_each((const char *)data, len, visit, arg, err);
    } else {
        code = err_set(err, ERR_VALIDATION,
                       "The data is not a CRL in PEM or DER format. With the AWS CLI, use "
                       "--crl-data fileb://FILE.");
    }
    ERR_clear_error();
    return code;
}

static enum errc check_path(void *arg, const char *label, const uint8_t *der, size_t len,
                            struct err *err) {
    const STACK_OF(X509) *certificates = arg;
    struct der_span name;
    struct der_span entries;
    X509_NAME *issuer = open_list(der, len, &name, &entries)
                            ? d2i_X509_NAME(NULL, &name.at, name.end - name.at)
                            : NULL;
    enum errc code = issuer != NULL ? OK : ERR_CORRUPT;

    for (int i = 0; code == OK && i < sk_X509_num(certificates); i++) {
        const X509 *x509 = sk_X509_value(certificates, i);
        const int order = X509_NAME_cmp(X509_get_issuer_name(x509), issuer);
        bool is_listed = false;

        if (order == -2 ||
            (order == 0 && !search(entries, X509_get0_serialNumber(x509), &is_listed))) {
            code = ERR_CORRUPT;
        } else if (is_listed) {
            code = err_set(err, ERR_ACCESS_DENIED, "Certificate revoked%s",
                           i == 0 ? "" : ". A CA certificate in its chain is on a CRL.");
        }
    }
    X509_NAME_free(issuer);
    return code;
}

enum errc pki_path_check_crl(const struct pki_path *path, const uint8_t *data, size_t len,
                             struct err *err) {
    const enum errc code = each_list(data, len, check_path, path->certificates, err);

    return code == ERR_VALIDATION || code == ERR_CORRUPT ? err_default(err, ERR_CORRUPT) : code;
}

/* --- the import --- */

/* An indirect CRL lists certificates of other issuers, which the walk would not find. */
static bool is_indirect(X509_CRL *crl) {
    const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(crl);

    for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
        if (X509_REVOKED_get_ext_by_NID(sk_X509_REVOKED_value(entries, i), NID_certificate_issuer,
                                        -1) >= 0) {
            return true;
        }
    }
    return false;
}

static bool has_wrong_signature(X509_CRL *crl, const STACK_OF(X509) * authorities) {
    bool is_named = false;

    for (int i = 0; i < sk_X509_num(authorities); i++) {
        const X509 *x509 = sk_X509_value(authorities, i);

        if (X509_NAME_cmp(X509_get_subject_name(x509), X509_CRL_get_issuer(crl)) == 0) {
            if (X509_CRL_verify(crl, X509_get0_pubkey(x509)) == 1) {
                return false;
            }
            is_named = true;
        }
    }
    return is_named;
}

static enum errc check_list(void *authorities, const char *label, const uint8_t *der, size_t len,
                            struct err *err) {
    const uint8_t *at = der;
    struct der_span issuer;
    struct der_span entries;
    enum errc code = OK;

    if (strcmp(label, CRL_LABEL) != 0) {
        return err_set(err, ERR_VALIDATION,
                       "The data has a PEM block of the type %s. Send only CRLs.", label);
    }
    X509_CRL *crl = d2i_X509_CRL(NULL, &at, (long)len);

    if (crl == NULL || at != der + len || !open_list(der, len, &issuer, &entries) ||
        !search(entries, NULL, NULL)) {
        code = err_set(err, ERR_VALIDATION, "The data is not a valid X.509 CRL.");
    } else if (is_indirect(crl)) {
        code = err_set(err, ERR_VALIDATION,
                       "Indirect CRLs are not supported. Import the CRL of each CA instead.");
    } else if (has_wrong_signature(crl, authorities)) {
        code = err_set(err, ERR_VALIDATION,
                       "The CRL names a CA of the trust anchor as its issuer, but that CA has not "
                       "signed it. Check that the CRL belongs to this trust anchor.");
    }
    X509_CRL_free(crl);
    return code;
}

enum errc pki_crl_check(const uint8_t *data, size_t len, const char *bundle, struct err *err) {
    STACK_OF(X509) *authorities = NULL;
    enum errc code = pki_certificates_read(bundle, &authorities, err);

    if (code == OK) {
        code = each_list(data, len, check_list, authorities, err);
    }
    pki_certificates_free(authorities);
    return code;
}

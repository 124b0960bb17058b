#include "crypto/pki/pki_certificate.h"

#include "base/bytes.h"
#include "base/iso_time.h"
#include "crypto/pki/pki_der.h"
#include "crypto/pki/pki_internal.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <string.h>
#include <time.h>

enum {
    JOINED_MAX = 64 * 1024, /* more than fits into the head of a request */
    SHA256_STRENGTH = 128,  /* in bits, against collisions */
    CURVE_BITS_MIN = 256,
    RSA_EXPONENT_BITS_MAX = 64,
};

/* The attributes of a distinguished name that are read. Their short names differ in more than case,
 * as the keys of session tags must. */
static const int name_attributes[] = {
    NID_commonName,
    NID_organizationalUnitName,
    NID_organizationName,
    NID_localityName,
    NID_stateOrProvinceName,
    NID_countryName,
    NID_domainComponent,
    NID_userId,
    NID_serialNumber,
    NID_streetAddress,
    NID_title,
    NID_givenName,
    NID_surname,
    NID_initials,
    NID_pseudonym,
    NID_generationQualifier,
    NID_dnQualifier,
    NID_pkcs9_emailAddress,
};

/* --- attributes --- */

struct attributes {
    struct arena *arena;
    struct pki_attribute items[3 * ARRAY_LEN(name_attributes) + 2];
    size_t n;
};

/* Returns false if the string is not text. A NUL would let "admin\0.evil" pass for "admin". */
static bool append_text(struct buf *out, const ASN1_STRING *string) {
    unsigned char *text = NULL;
    const int len = ASN1_STRING_to_UTF8(&text, string);
    const bool is_text = len == 0 || (len > 0 && memchr(text, 0, (size_t)len) == NULL);

    if (is_text) {
        buf_append(out, text, (size_t)len);
    }
    OPENSSL_free(text);
    return is_text;
}

/* Frees `value`. */
static void add(struct attributes *attributes, enum pki_field field, const char *name,
                struct buf *value, bool is_text) {
    buf_append_u8(value, 0);
    attributes->arena->failed = attributes->arena->failed || value->failed;
    attributes->items[attributes->n++] = (struct pki_attribute){
        .field = field,
        .name = name,
        .value = is_text && !value->failed
                     ? arena_strdup(attributes->arena, (const char *)value->data)
                     : NULL};
    buf_fini(value);
}

static void add_name(struct attributes *attributes, enum pki_field field, const char *prefix,
                     const X509_NAME *name) {
    for (size_t i = 0; i < ARRAY_LEN(name_attributes); i++) {
        const int nid = name_attributes[i];
        const int first = X509_NAME_get_index_by_NID(name, nid, -1);
        bool is_text = true;
        struct buf value;

        if (first < 0) {
            continue;
        }
        buf_init(&value, JOINED_MAX);
        for (int at = first; at >= 0; at = X509_NAME_get_index_by_NID(name, nid, at)) {
            buf_append_str(&value, at == first ? "" : "/");
            is_text = is_text &&
                      append_text(&value, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
        }
        add(attributes, field, arena_printf(attributes->arena, "%s%s", prefix, OBJ_nid2sn(nid)),
            &value, is_text);
    }
}

static const void *first_of_type(const GENERAL_NAMES *names, int wanted) {
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type = 0;
        const void *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

        if (type == wanted) {
            return value;
        }
    }
    return NULL;
}

static void add_string(struct attributes *attributes, const char *name, const ASN1_STRING *string) {
    struct buf value;

    if (string != NULL) {
        buf_init(&value, JOINED_MAX);
        const bool is_text = append_text(&value, string);
        add(attributes, PKI_ALTERNATIVE_NAME, name, &value, is_text);
    }
}

static void read_attributes(struct pki_certificate *certificate, struct arena *arena) {
    struct attributes *attributes = arena_alloc(arena, sizeof(*attributes));

    if (attributes == NULL) {
        return;
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate->x509, NID_subject_alt_name, NULL, NULL);
    const X509_NAME *directory_name = first_of_type(names, GEN_DIRNAME);

    attributes->arena = arena;
    add_name(attributes, PKI_SUBJECT, "", X509_get_subject_name(certificate->x509));
    add_name(attributes, PKI_ISSUER, "", X509_get_issuer_name(certificate->x509));
    add_string(attributes, "DNS", first_of_type(names, GEN_DNS));
    add_string(attributes, "URI", first_of_type(names, GEN_URI));
    if (directory_name != NULL) {
        add_name(attributes, PKI_ALTERNATIVE_NAME, "Name/", directory_name);
    }
    GENERAL_NAMES_free(names);
    certificate->attributes = attributes->items;
    certificate->n_attributes = attributes->n;
}

const struct pki_attribute *pki_certificate_attribute(const struct pki_certificate *certificate,
                                                      enum pki_field field, const char *name) {
    for (size_t i = 0; i < certificate->n_attributes; i++) {
        const struct pki_attribute *attribute = &certificate->attributes[i];

        if (attribute->field == field && strcmp(attribute->name, name) == 0) {
            return attribute;
        }
    }
    return NULL;
}

/* --- reading --- */

/* Returns NULL if the name cannot be printed. */
static const char *name_text(const X509_NAME *name, struct arena *arena) {
    BIO *bio = BIO_new(BIO_s_mem());
    const char *text = NULL;

    if (bio != NULL && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253) >= 0) {
        char *data = NULL;
        const long len = BIO_get_mem_data(bio, &data);

        text = len > 0 ? arena_strndup(arena, data, (size_t)len) : "";
    }
    BIO_free(bio);
    return text;
}

static bool read_time(const ASN1_TIME *time, int64_t *ret_ms) {
    struct tm parts;

    if (ASN1_TIME_to_tm(time, &parts) != 1) {
        return false;
    }
    *ret_ms = (int64_t)timegm(&parts) * 1000;
    return true;
}

static enum errc read_serial(struct pki_certificate *certificate, struct arena *arena,
                             struct err *err) {
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate->x509);
    const size_t len = (size_t)ASN1_STRING_length(serial);

    if (len == 0 || len > PKI_SERIAL_MAX || ASN1_STRING_type(serial) != V_ASN1_INTEGER) {
        return err_set(err, ERR_VALIDATION,
                       "The certificate's serial number is negative, or longer than %d bytes.",
                       PKI_SERIAL_MAX);
    }
    char *hex = arena_alloc(arena, 2 * len + 1);
    BIGNUM *number = ASN1_INTEGER_to_BN(serial, NULL);
    char *decimal = number != NULL ? BN_bn2dec(number) : NULL;

    if (hex != NULL && decimal != NULL) {
        hex_encode(ASN1_STRING_get0_data(serial), len, hex);
        certificate->serial_hex = hex;
        certificate->serial_decimal = arena_strdup(arena, decimal);
    }
    OPENSSL_free(decimal);
    BN_free(number);
    return certificate->serial_decimal != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static enum pki_key_type key_type_of(const X509 *x509) {
    const EVP_PKEY *key = X509_get0_pubkey(x509);
    const int id = key != NULL ? EVP_PKEY_get_base_id(key) : EVP_PKEY_NONE;

    return id == EVP_PKEY_RSA ? PKI_KEY_RSA : id == EVP_PKEY_EC ? PKI_KEY_ECDSA : PKI_KEY_OTHER;
}

static void free_x509(void *x509) {
    X509_free(x509);
}

X509 *pki_x509_parse(const uint8_t *der, size_t len, const char **ret_fault) {
    const uint8_t *at = der;
    struct der_span key;

    *ret_fault = "is not a valid X.509 certificate";
    if (!pki_der_find_key((struct der_span){der, der + len}, &key)) {
        return NULL;
    }
    if (!pki_der_key_is_cheap(key)) {
        *ret_fault =
            "has a key with explicit parameters. Use an RSA key, or a key on a named curve";
        return NULL;
    }
    X509 *x509 = d2i_X509(NULL, &at, (long)len);

    if (at != der + len) {
        X509_free(x509);
        return NULL;
    }
    return x509;
}

static enum errc parse(const uint8_t *der, size_t len, struct arena *arena,
                       struct pki_certificate *certificate, struct err *err) {
    const char *fault = NULL;
    X509 *x509 = pki_x509_parse(der, len, &fault);
    uint8_t digest[DIGEST_SIZE];

    if (!arena_at_end(arena, free_x509, x509)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (x509 != NULL) {
        certificate->x509 = x509;
        certificate->key_type = key_type_of(x509);
        certificate->subject = name_text(X509_get_subject_name(x509), arena);
        certificate->issuer = name_text(X509_get_issuer_name(x509), arena);
    }
    if (x509 == NULL || certificate->subject == NULL || certificate->issuer == NULL ||
        (X509_get_extension_flags(x509) & EXFLAG_INVALID) != 0 ||
        !read_time(X509_get0_notBefore(x509), &certificate->not_before_ms) ||
        !read_time(X509_get0_notAfter(x509), &certificate->not_after_ms)) {
        return err_set(err, ERR_VALIDATION, "The certificate %s.", fault);
    }
    digest_sha256(der, len, digest);
    hex_encode(digest, sizeof(digest), certificate->sha256);
    read_attributes(certificate, arena);
    return read_serial(certificate, arena, err);
}

enum errc pki_certificate_read(const uint8_t *der, size_t len, struct arena *arena,
                               const struct pki_certificate **ret, struct err *err) {
    struct pki_certificate *certificate = arena_alloc(arena, sizeof(*certificate));
    const enum errc code =
        certificate != NULL ? parse(der, len, arena, certificate, err) : ERR_NO_MEMORY;

    ERR_clear_error();
    if (arena->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        *ret = certificate;
    }
    return code;
}

/* --- rules --- */

bool pki_signature_is_strong(X509 *x509) {
    int bits = 0;

    return X509_get_signature_info(x509, NULL, NULL, &bits, NULL) == 1 && bits >= SHA256_STRENGTH;
}

/* A long RSA exponent would make the verification of a signature as slow as signing. */
static bool key_is_usable(const struct pki_certificate *certificate) {
    const EVP_PKEY *key = X509_get0_pubkey(certificate->x509);
    BIGNUM *exponent = NULL;
    char curve[64];

    if (certificate->key_type == PKI_KEY_ECDSA) {
        return EVP_PKEY_get_bits(key) >= CURVE_BITS_MIN &&
               EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) == 1;
    }
    const bool is_usable =
        certificate->key_type == PKI_KEY_RSA && EVP_PKEY_get_bits(key) >= PKI_RSA_BITS_MIN &&
        EVP_PKEY_get_bits(key) <= PKI_RSA_BITS_MAX &&
        EVP_PKEY_get_bn_param(key, "e", &exponent) == 1 && BN_num_bits(exponent) > 1 &&
        BN_num_bits(exponent) <= RSA_EXPONENT_BITS_MAX;

    BN_free(exponent);
    return is_usable;
}

/* Returns NULL if the certificate follows all rules. */
static const char *broken_rule(const struct pki_certificate *certificate) {
    X509 *x509 = certificate->x509;
    const uint32_t flags = X509_get_extension_flags(x509);

    if (X509_get_version(x509) != X509_VERSION_3) {
        return "It must be an X.509 version 3 certificate.";
    }
    if ((flags & EXFLAG_CA) != 0) {
        return "It is a CA certificate. Use a certificate that the CA has issued.";
    }
    if ((flags & EXFLAG_KUSAGE) == 0 || (X509_get_key_usage(x509) & KU_DIGITAL_SIGNATURE) == 0) {
        return "Its key usage must include Digital Signature.";
    }
    if (!pki_signature_is_strong(x509)) {
        return "It must be signed with SHA-256 or a stronger hash.";
    }
    if (certificate->subject[0] == '\0') {
        return "Its subject must not be empty.";
    }
    return key_is_usable(certificate) ? NULL
                                      : "Its key must be an RSA key of 2048 to 8192 bits, or an "
                                        "ECDSA key on a named curve of at least 256 bits.";
}

enum errc pki_certificate_check_usage(const struct pki_certificate *certificate, struct err *err) {
    const char *rule = broken_rule(certificate);

    ERR_clear_error();
    return rule == NULL ? OK
                        : err_set(err, ERR_ACCESS_DENIED,
                                  "Untrusted certificate. Insufficient certificate. %s", rule);
}

enum errc pki_certificate_check_time(const struct pki_certificate *certificate, int64_t now_ms,
                                     struct err *err) {
    char limit[ISO_TIME];
    char now[ISO_TIME];

    iso_time(now_ms, now);
    if (now_ms < certificate->not_before_ms) {
        iso_time(certificate->not_before_ms, limit);
        return err_set(err, ERR_ACCESS_DENIED,
                       "The certificate is not valid before %s, and the server's time is %s. Wait, "
                       "or check the clock of the CA.",
                       limit, now);
    }
    if (now_ms >= certificate->not_after_ms) {
        iso_time(certificate->not_after_ms > 0 ? certificate->not_after_ms : 0, limit);
        return err_set(err, ERR_ACCESS_DENIED,
                       "The certificate expired at %s, and the server's time is %s. Get a new "
                       "certificate.",
                       limit, now);
    }
    return OK;
}

bool pki_certificate_verifies(const struct pki_certificate *certificate, const void *data,
                              size_t len, const uint8_t *signature, size_t signature_len) {
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool is_valid = context != NULL && key_is_usable(certificate) &&
                          EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL,
                                               X509_get0_pubkey(certificate->x509)) == 1 &&
                          EVP_DigestVerify(context, signature, signature_len, data, len) == 1;

    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_valid;
}

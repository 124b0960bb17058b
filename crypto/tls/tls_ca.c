/* The certificate-making half of tls.h: the authority of a deployment and what it signs. */
#include "base/limits.h"
#include "base/world.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

enum {
    DAY_S = 24 * 3600,
    CA_LIFE_S = 10 * 365 * DAY_S,
    CERT_LIFE_S = 2 * 365 * DAY_S,
    SERIAL_BYTES = 20, /* the most that RFC 5280 allows */
    REQUEST_MAX = 16 * 1024,
    NAMES_MAX = 3 * TLS_HOSTS_MAX, /* "DNS:" stands before each name */
    HOST_MAX = 253,
};

#define CURVE      "P-256"
#define CURVE_NAME "prime256v1" /* the same, as OpenSSL tells it of a key */

struct extension {
    int nid;
    const char *value; /* in OpenSSL's configuration language */
};

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

static void free_key(EVP_PKEY **key) {
    EVP_PKEY_free(*key);
}

static void free_request(X509_REQ **request) {
    X509_REQ_free(*request);
}

static void free_bio(BIO **bio) {
    (void)BIO_free(*bio);
}

static bool set_serial(X509 *cert) {
    uint8_t bytes[SERIAL_BYTES];
    BIGNUM *number;
    bool good;

    world_random(world_system(), bytes, sizeof(bytes));
    bytes[0] = (uint8_t)((bytes[0] & 0x7f) | 0x40); /* positive, and always of the same length */
    number = BN_bin2bn(bytes, sizeof(bytes), NULL);
    good = number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cert)) != NULL;
    BN_free(number);
    return good;
}

/* Valid from the beginning of time: a machine whose clock fell back, to 1970 if it must be, still
 * reaches its peers. Nothing is lost by it: what the authority did not sign is not valid earlier
 * either. */
static bool set_life(X509 *cert, int64_t life_s) {
    time_t now = (time_t)(world_wall_ms(world_system()) / 1000);

    return ASN1_TIME_set(X509_getm_notBefore(cert), 0) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(cert), now + (time_t)life_s) != NULL;
}

static bool set_name(X509 *cert, const char *name) {
    X509_NAME *subject = X509_get_subject_name(cert);

    return X509_NAME_add_entry_by_NID(subject, NID_organizationName, MBSTRING_ASC,
                                      (const uint8_t *)"Redoubt", -1, -1, 0) == 1 &&
           X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_ASC, (const uint8_t *)name,
                                      -1, -1, 0) == 1;
}

static bool add_extensions(X509 *cert, X509 *issuer, const struct extension *extensions, size_t n) {
    X509V3_CTX ctx;

    X509V3_set_ctx_nodb(&ctx);
    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    for (size_t i = 0; i < n; i++) {
        X509_EXTENSION *made =
            X509V3_EXT_conf_nid(NULL, &ctx, extensions[i].nid, extensions[i].value);
        bool good = made != NULL && X509_add_ext(cert, made, -1) == 1;
        X509_EXTENSION_free(made);
        if (!good) {
            return false;
        }
    }
    return true;
}

/* No certificate outlives its authority. */
static bool limit_life(X509 *cert, const X509 *issuer) {
    return ASN1_TIME_compare(X509_get0_notAfter(cert), X509_get0_notAfter(issuer)) <= 0 ||
           X509_set1_notAfter(cert, X509_get0_notAfter(issuer)) == 1;
}

/* Everything but the signature. `issuer` is the certificate itself for the authority. */
static bool describe(X509 *cert, X509 *issuer, const char *name, int64_t life_s, EVP_PKEY *key,
                     const struct extension *extensions, size_t n_extensions) {
    return X509_set_version(cert, X509_VERSION_3) == 1 && set_serial(cert) &&
           set_life(cert, life_s) && limit_life(cert, issuer) && set_name(cert, name) &&
           X509_set_pubkey(cert, key) == 1 &&
           X509_set_issuer_name(cert, X509_get_subject_name(issuer)) == 1 &&
           add_extensions(cert, issuer, extensions, n_extensions);
}

static enum errc making_failed(struct err *err) {
    ERR_clear_error();
    return err_set(err, ERR_CRYPTO, "The certificate could not be created.");
}

enum errc tls_ca_create(const char *cert_path, const char *key_path, struct err *err) {
    /* No authority below it: a stolen node cannot make regions. */
    static const struct extension extensions[] = {
        {NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
        {NID_key_usage, "critical,keyCertSign,cRLSign"},
        {NID_subject_key_identifier, "hash"},
    };
    AUTO(free_cert) X509 *cert = X509_new();
    AUTO(free_key) EVP_PKEY *key = EVP_EC_gen(CURVE);

    if (cert == NULL || key == NULL ||
        !describe(cert, cert, "Redoubt deployment authority", CA_LIFE_S, key, extensions,
                  ARRAY_LEN(extensions)) ||
        X509_sign(cert, key, EVP_sha256()) == 0) {
        return making_failed(err);
    }
    return tls_pem_write_pair(cert_path, cert, key_path, key, err);
}

/* --- hosts --- */

/* `out`: without its brackets. False: it is no address. */
static bool read_address(const char *host, size_t len, char out[INET6_ADDRSTRLEN]) {
    const size_t bracket = len > 2 && host[0] == '[' && host[len - 1] == ']' ? 1 : 0;
    struct in6_addr address;

    return snprintf(out, INET6_ADDRSTRLEN, "%.*s", (int)(len - 2 * bracket), host + bracket) <
               INET6_ADDRSTRLEN &&
           inet_pton(bracket != 0 ? AF_INET6 : AF_INET, out, &address) == 1;
}

static bool has_suffix(const char *host, size_t len, const char *suffix) {
    return len >= strlen(suffix) &&
           strncasecmp(host + len - strlen(suffix), suffix, strlen(suffix)) == 0;
}

bool tls_host_is_valid(const char *host, size_t len) {
    char address[INET6_ADDRSTRLEN];
    bool has_letter = false; /* in its last label: else it is a mistyped address */

    if (len == 0 || len > HOST_MAX) {
        return false;
    }
    if (read_address(host, len, address)) {
        return true;
    }
    for (size_t i = 0; i < len; i++) {
        const bool begins_label = i == 0 || host[i - 1] == '.';
        if (!isalnum((unsigned char)host[i]) && (begins_label || strchr(".-_", host[i]) == NULL)) {
            return false;
        }
        has_letter = host[i] != '.' && (has_letter || isalpha((unsigned char)host[i]));
    }
    return has_letter && !has_suffix(host, len, TLS_REGION_SUFFIX) &&
           !has_suffix(host, len, TLS_SITE_SUFFIX);
}

bool tls_covers_host(X509 *cert, const char *host, unsigned flags) {
    char address[INET6_ADDRSTRLEN];
    const bool has = cert != NULL && (read_address(host, strlen(host), address)
                                          ? X509_check_ip_asc(cert, address, 0)
                                          : X509_check_host(cert, host, 0, flags, NULL)) == 1;

    ERR_clear_error();
    return has;
}

bool tls_cert_has_host(const char *cert_path, const char *host) {
    AUTO(free_cert) X509 *cert = NULL;

    return tls_pem_read_cert(cert_path, &cert, NULL) == OK && tls_covers_host(cert, host, 0);
}

/* --- certificates of the authority --- */

/* In OpenSSL's configuration language, with a zero behind. */
static enum errc write_names(struct buf *out, const struct tls_order *order, struct err *err) {
    char address[INET6_ADDRSTRLEN];

    if (order->hosts == NULL) {
        buf_printf(out, "DNS:%s" TLS_REGION_SUFFIX ",DNS:localhost",
                   tls_region_label(order->region, order->is_witness).text);
    }
    if (order->hosts == NULL && order->node != 0) {
        buf_printf(out, ",DNS:%016" PRIx64 ".%s" TLS_REGION_SUFFIX, order->node, order->region);
    }
    if (order->hosts == NULL && order->generation != 0) {
        buf_printf(out, ",DNS:%" PRIu64 ".%s" TLS_SITE_SUFFIX, order->generation,
                   tls_region_label(order->region, order->is_witness).text);
    }
    for (const char *at = order->hosts; at != NULL;) {
        const size_t len = strcspn(at, ",");
        if (!tls_host_is_valid(at, len)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "'%.*s' is not a valid host name or IP address", (int)len, at);
        }
        if (read_address(at, len, address)) {
            buf_printf(out, "IP:%s", address);
        } else {
            buf_printf(out, "DNS:%.*s", (int)len, at);
        }
        buf_append_str(out, at[len] == ',' ? "," : "");
        at = at[len] == ',' ? at + len + 1 : NULL;
    }
    buf_append_u8(out, '\0');
    return out->failed
               ? err_set(err, ERR_INVALID_PARAMETER, "too many host names for one certificate")
               : OK;
}

/* A certificate of the authority for a key. Returns owned, also when it fails. */
static enum errc certify(X509 *ca, EVP_PKEY *ca_key, const struct tls_order *order, EVP_PKEY *key,
                         X509 **ret, struct err *err) {
    struct buf names;
    enum errc errc;

    buf_init(&names, NAMES_MAX);
    errc = write_names(&names, order, err);
    if (errc == OK) {
        const struct extension extensions[] = {
            {NID_basic_constraints, "critical,CA:FALSE"},
            {NID_key_usage, "critical,digitalSignature"},
            {NID_ext_key_usage, order->hosts != NULL ? "serverAuth" : "serverAuth,clientAuth"},
            {NID_subject_alt_name, (const char *)names.data},
            {NID_subject_key_identifier, "hash"},
            {NID_authority_key_identifier, "keyid:always"},
        };
        *ret = X509_new();
        /* The common name holds 64 characters at most, and nothing of ours reads it. */
        if (*ret == NULL || key == NULL ||
            !describe(*ret, ca, order->region, CERT_LIFE_S, key, extensions,
                      ARRAY_LEN(extensions)) ||
            X509_sign(*ret, ca_key, EVP_sha256()) == 0) {
            errc = making_failed(err);
        }
    }
    buf_fini(&names);
    return errc;
}

/* The authority, for a certificate of this region. Returns owned; what it found so far also when it
 * fails. */
static enum errc open_authority(const char *cert_path, const char *key_path, const char *region,
                                X509 **ret_ca, EVP_PKEY **ret_key, struct err *err) {
    enum errc errc;

    /* The name goes into OpenSSL's configuration language: nothing but letters, digits, hyphens. */
    if (!tls_region_is_valid(region, strlen(region))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "The region name in a certificate must have 1 to 63 lower-case letters, "
                       "digits and inner hyphens.");
    }
    errc = tls_pem_read_cert(cert_path, ret_ca, err);
    if (errc == OK) {
        errc = tls_pem_read_key(key_path, ret_key, err);
    }
    if (errc != OK) {
        return errc;
    }
    if (X509_check_ca(*ret_ca) == 0) {
        return tls_pem_failed(err, "no authority in", cert_path);
    }
    if (X509_check_private_key(*ret_ca, *ret_key) != 1) {
        return tls_pem_failed(err, "the private key does not belong to", cert_path);
    }
    return OK;
}

/* A new key and its certificate. Returns owned, also when it fails. */
static enum errc make_pair(const struct tls_order *order, X509 **ret_cert, EVP_PKEY **ret_key,
                           struct err *err) {
    AUTO(free_cert) X509 *ca = NULL;
    AUTO(free_key) EVP_PKEY *ca_key = NULL;
    const enum errc errc =
        open_authority(order->ca_cert_path, order->ca_key_path, order->region, &ca, &ca_key, err);

    if (errc != OK) {
        return errc;
    }
    *ret_key = EVP_EC_gen(CURVE);
    return certify(ca, ca_key, order, *ret_key, ret_cert, err);
}

enum errc tls_pair_create(const struct tls_order *order, const char *cert_path,
                          const char *key_path, struct err *err) {
    AUTO(free_cert) X509 *cert = NULL;
    AUTO(free_key) EVP_PKEY *key = NULL;
    const enum errc errc = make_pair(order, &cert, &key, err);

    return errc == OK ? tls_pem_write_pair(cert_path, cert, key_path, key, err) : errc;
}

enum errc tls_cert_create(const char *ca_cert_path, const char *ca_key_path, const char *region,
                          uint64_t node, const char *cert_path, const char *key_path,
                          struct err *err) {
    const struct tls_order order = {ca_cert_path, ca_key_path, region, node, NULL, false, 0};

    return tls_pair_create(&order, cert_path, key_path, err);
}

/* Appends what a PEM writer left in the BIO. */
static bool take_text(BIO *bio, struct buf *out) {
    char *data = NULL;
    long len = BIO_get_mem_data(bio, &data);

    if (len > 0) {
        buf_append(out, data, (size_t)len);
    }
    return len > 0 && !out->failed;
}

enum errc tls_pair_make(const struct tls_order *order, struct buf *cert, struct buf *key,
                        struct err *err) {
    AUTO(free_cert) X509 *made = NULL;
    AUTO(free_key) EVP_PKEY *made_key = NULL;
    AUTO(free_bio) BIO *cert_text = BIO_new(BIO_s_mem());
    AUTO(free_bio) BIO *key_text = BIO_new(BIO_s_secmem());
    const enum errc errc = make_pair(order, &made, &made_key, err);

    if (errc != OK) {
        return errc;
    }
    if (cert_text == NULL || key_text == NULL || PEM_write_bio_X509(cert_text, made) != 1 ||
        PEM_write_bio_PrivateKey(key_text, made_key, NULL, NULL, 0, NULL, NULL) != 1) {
        return making_failed(err);
    }
    return take_text(cert_text, cert) && take_text(key_text, key) ? OK
                                                                  : err_default(err, ERR_NO_MEMORY);
}

EVP_PKEY *tls_request_make(BIO *out) {
    EVP_PKEY *key = EVP_EC_gen(CURVE);
    AUTO(free_request) X509_REQ *request = X509_REQ_new();

    if (key == NULL || request == NULL || X509_REQ_set_version(request, X509_REQ_VERSION_1) != 1 ||
        X509_REQ_set_pubkey(request, key) != 1 || X509_REQ_sign(request, key, EVP_sha256()) == 0 ||
        PEM_write_bio_X509_REQ(out, request) != 1) {
        EVP_PKEY_free(key);
        return NULL;
    }
    return key;
}

enum errc tls_request_create(const char *key_path, struct buf *ret_request, struct err *err) {
    AUTO(free_bio) BIO *bio = BIO_new(BIO_s_mem());
    AUTO(free_key) EVP_PKEY *key = bio != NULL ? tls_request_make(bio) : NULL;
    enum errc errc;

    if (key == NULL) {
        return making_failed(err);
    }
    errc = tls_pem_write_key(key_path, key, err);
    if (errc == OK && !take_text(bio, ret_request)) {
        (void)unlink(key_path); /* ours: it was created just now */
        errc = err_default(err, ERR_NO_MEMORY);
    }
    return errc;
}

/* Whose request it is, if it is one of ours and signed with its own key. Returns owned. */
static EVP_PKEY *key_of_request(const uint8_t *data, size_t len) {
    AUTO(free_bio) BIO *bio = len <= REQUEST_MAX ? BIO_new_mem_buf(data, (int)len) : NULL;
    AUTO(free_request)
    X509_REQ *request =
        bio != NULL ? PEM_read_bio_X509_REQ(bio, NULL, tls_pem_no_passphrase, NULL) : NULL;
    EVP_PKEY *key = request != NULL ? X509_REQ_get_pubkey(request) : NULL;
    char curve[32] = "";

    if (key == NULL || X509_REQ_verify(request, key) != 1 || EVP_PKEY_is_a(key, "EC") != 1 ||
        EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) != 1 ||
        strcmp(curve, CURVE_NAME) != 0) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    ERR_clear_error();
    return key;
}

enum errc tls_request_sign(const struct tls_order *order, const uint8_t *request, size_t len,
                           struct buf *ret_cert, struct err *err) {
    AUTO(free_cert) X509 *ca = NULL;
    AUTO(free_key) EVP_PKEY *ca_key = NULL;
    AUTO(free_cert) X509 *cert = NULL;
    AUTO(free_key) EVP_PKEY *key = NULL;
    AUTO(free_bio) BIO *bio = BIO_new(BIO_s_mem());
    enum errc errc =
        open_authority(order->ca_cert_path, order->ca_key_path, order->region, &ca, &ca_key, err);

    if (errc != OK) {
        return errc;
    }
    key = key_of_request(request, len);
    if (key == NULL) {
        return err_set(err, ERR_MALFORMED, "The certificate request is not valid.");
    }
    errc = certify(ca, ca_key, order, key, &cert, err);
    if (errc != OK) {
        return errc;
    }
    if (bio == NULL || PEM_write_bio_X509(bio, cert) != 1) {
        return making_failed(err);
    }
    return take_text(bio, ret_cert) ? OK : err_default(err, ERR_NO_MEMORY);
}

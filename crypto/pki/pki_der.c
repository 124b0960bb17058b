#include "crypto/pki/pki_der.h"

#include "base/errc.h"

#include <openssl/asn1.h>
#include <openssl/objects.h>

#include <string.h>

enum { DER_VERSION = V_ASN1_CONTEXT_SPECIFIC | V_ASN1_CONSTRUCTED };

bool pki_der_take(struct der_span *span, struct der_element *ret) {
    const uint8_t *at = span->at;
    long len = 0;
    int tag = 0;
    int class = 0;

    if (at == span->end ||
        (ASN1_get_object(&at, &len, &tag, &class, span->end - at) & ~V_ASN1_CONSTRUCTED) != 0) {
        return false;
    }
    *ret = (struct der_element){*span->at, {span->at, at + len}, {at, at + len}};
    span->at = at + len;
    return true;
}

static bool take_tagged(struct der_span *span, int tag, struct der_element *ret) {
    return span->at != span->end && *span->at == tag && pki_der_take(span, ret);
}

/* Every tag is checked, so that OpenSSL cannot take another element for the key. */
bool pki_der_find_key(struct der_span certificate, struct der_span *ret) {
    /* The serial number, the algorithm, the issuer, the validity, the subject and the key. */
    static const int tags[] = {V_ASN1_INTEGER, DER_SEQUENCE, DER_SEQUENCE,
                               DER_SEQUENCE,   DER_SEQUENCE, DER_SEQUENCE};
    struct der_element outer;
    struct der_element signed_part;
    struct der_element field;

    if (!take_tagged(&certificate, DER_SEQUENCE, &outer) ||
        !take_tagged(&outer.content, DER_SEQUENCE, &signed_part)) {
        return false;
    }
    (void)take_tagged(&signed_part.content, DER_VERSION, &field); /* the version is optional */
    for (size_t i = 0; i < ARRAY_LEN(tags); i++) {
        if (!take_tagged(&signed_part.content, tags[i], &field)) {
            return false;
        }
    }
    *ret = field.whole;
    return true;
}

/* The parameters of an RSA-PSS key only name hash functions. */
static bool is_rsa_pss(struct der_span id) {
    const ASN1_OBJECT *pss = OBJ_nid2obj(NID_rsassaPss);

    return (size_t)(id.end - id.at) == OBJ_length(pss) &&
           memcmp(id.at, OBJ_get0_data(pss), OBJ_length(pss)) == 0;
}

bool pki_der_key_is_cheap(struct der_span key) {
    struct der_element info;
    struct der_element algorithm;
    struct der_element id;

    if (!take_tagged(&key, DER_SEQUENCE, &info) ||
        !take_tagged(&info.content, DER_SEQUENCE, &algorithm) ||
        !take_tagged(&algorithm.content, V_ASN1_OBJECT, &id)) {
        return false;
    }
    const struct der_span parameters = algorithm.content;

    return parameters.at == parameters.end || *parameters.at == V_ASN1_NULL ||
           *parameters.at == V_ASN1_OBJECT || is_rsa_pss(id.content);
}

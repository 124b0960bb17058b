/* Limits the work that a peer's certificates cause before they are verified.
 *
 * OpenSSL parses every certificate of a handshake before it calls a verification callback, and a
 * key on a crafted curve takes half a second to parse. Only the message callback runs earlier. That
 * callback cannot return an error, so it erases a message that it refuses. OpenSSL then fails to
 * decode the message, and ends the handshake with an alert. */
#include "base/log.h"
#include "crypto/pki/pki_der.h"
#include "crypto/tls/tls_internal.h"

#include <string.h>

enum { CHAIN_MAX = 16, MESSAGE_HEAD = 4 };

/* Takes a vector whose length has `width` bytes off `span` (RFC 8446, 3.4). */
static bool take_vector(struct der_span *span, size_t width, struct der_span *ret) {
    size_t len = 0;

    if ((size_t)(span->end - span->at) < width) {
        return false;
    }
    for (size_t i = 0; i < width; i++) {
        len = len << 8 | *span->at++;
    }
    if ((size_t)(span->end - span->at) < len) {
        return false;
    }
    *ret = (struct der_span){span->at, span->at + len};
    span->at += len;
    return true;
}

/* TLS 1.3 adds a context before the list, and extensions after each certificate. */
const char *tls_chain_fault(const uint8_t *body, size_t len, bool is_tls_1_3) {
    static const char malformed[] = "the message is malformed";
    struct der_span rest = {body, body + len};
    struct der_span list, certificate, key, ignored;

    if ((is_tls_1_3 && !take_vector(&rest, 1, &ignored)) || !take_vector(&rest, 3, &list)) {
        return malformed;
    }
    for (size_t n = 0; list.at != list.end; n++) {
        if (n == CHAIN_MAX) {
            return "the chain has more than 16 certificates";
        }
        if (!take_vector(&list, 3, &certificate) || !pki_der_find_key(certificate, &key) ||
            (is_tls_1_3 && !take_vector(&list, 2, &ignored))) {
            return malformed;
        }
        if (!pki_der_key_is_cheap(key)) {
            return "a key has explicit parameters";
        }
    }
    return NULL;
}

static void inspect(int is_sent, int version, int content_type, const void *message, size_t len,
                    SSL *session, void *arg) {
    uint8_t *bytes = (uint8_t *)(uintptr_t)message;

    if (is_sent != 0 || content_type != SSL3_RT_HANDSHAKE || len < MESSAGE_HEAD ||
        bytes[0] != SSL3_MT_CERTIFICATE) {
        return;
    }
    const char *fault = tls_chain_fault(bytes + MESSAGE_HEAD, len - MESSAGE_HEAD,
                                        SSL_version(session) == TLS1_3_VERSION);

    if (fault != NULL) {
        LOG_DEBUG("tls.chain_refused", F_STR("reason", fault));
        memset(bytes + MESSAGE_HEAD, 0, len - MESSAGE_HEAD);
    }
}

void tls_chain_guard(SSL_CTX *ctx) {
#ifdef SSL_OP_NO_RX_CERTIFICATE_COMPRESSION
    /* OpenSSL 3.2 would accept a compressed chain, which the callback cannot read. */
    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
#endif
    SSL_CTX_set_msg_callback(ctx, inspect);
}

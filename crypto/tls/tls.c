#include "crypto/tls/tls.h"

#include "base/check.h"
#include "base/wipe.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <pthread.h>
#include <stdlib.h>

/* The allocator's signature carries the place of the call, for debugging. */
static void *allocate(size_t size, const char *file, int line) {
    (void)file, (void)line;
    return wipe_malloc(size);
}

static void *reallocate(void *ptr, size_t size, const char *file, int line) {
    (void)file, (void)line;
    return wipe_realloc(ptr, size);
}

static void release(void *ptr, const char *file, int line) {
    (void)file, (void)line;
    wipe_free(ptr);
}

static void init(void) {
    CHECK(CRYPTO_set_mem_functions(allocate, reallocate, release) == 1);
    CHECK(OPENSSL_init_ssl(0, NULL) == 1);
}

void tls_global_init(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, init) == 0);
}

/* Applies the settings that all contexts share. Session tickets stay off unless the caller then
 * calls allow_resumption. */
static bool configure(SSL_CTX *ctx) {
    /* For TLS 1.2 only; what TLS 1.3 has is all like it. */
    static const char ciphers[] = "ECDHE+AESGCM:ECDHE+CHACHA20";

    (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
                                       SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    tls_chain_guard(ctx);
    (void)SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    return SSL_CTX_set_num_tickets(ctx, 0) == 1 &&
           SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_cipher_list(ctx, ciphers) == 1;
}

/* A client that wants to speak something else must not have its bytes read as HTTP. One that says
 * nothing means HTTP/1. */
static int choose_protocol(SSL *session, const unsigned char **ret, unsigned char *ret_len,
                           const unsigned char *offered, unsigned offered_len, void *arg) {
    static const unsigned char ours[] = "\x08http/1.1\x08http/1.0";
    unsigned char *chosen = NULL;

    (void)session, (void)arg;
    if (SSL_select_next_proto(&chosen, ret_len, ours, sizeof(ours) - 1, offered, offered_len) !=
        OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *ret = chosen;
    return SSL_TLSEXT_ERR_OK;
}

static void free_certs(STACK_OF(X509) * *certs) {
    sk_X509_pop_free(*certs, X509_free);
}

/* The first one is ours, the others lead to its authority. */
static bool use_chain(SSL_CTX *ctx, STACK_OF(X509) * certs) {
    bool done = SSL_CTX_use_certificate(ctx, sk_X509_value(certs, 0)) == 1;

    for (int i = 1; done && i < sk_X509_num(certs); i++) {
        done = SSL_CTX_add1_chain_cert(ctx, sk_X509_value(certs, i)) == 1;
    }
    return done;
}

static enum errc load_own(SSL_CTX *ctx, const struct tls_files *files, struct err *err) {
    AUTO(free_certs) STACK_OF(X509) *certs = NULL;
    EVP_PKEY *key = NULL;
    enum errc errc = tls_pem_read_key(files->key_path, &key, err);

    if (errc != OK) {
        return errc;
    }
    errc = tls_pem_read_certs(files->cert_path, "no certificate in", &certs, err);
    if (errc == OK && !use_chain(ctx, certs)) {
        errc = tls_pem_failed(err, "no certificate in", files->cert_path);
    } else if (errc == OK &&
               (SSL_CTX_use_PrivateKey(ctx, key) != 1 || SSL_CTX_check_private_key(ctx) != 1)) {
        errc = tls_pem_failed(err, "the private key does not belong to", files->cert_path);
    }
    EVP_PKEY_free(key);
    return errc;
}

static enum errc load_authority(SSL_CTX *ctx, const char *ca_path, struct err *err) {
    AUTO(free_certs) STACK_OF(X509) *certs = NULL;
    enum errc errc = tls_pem_read_certs(ca_path, "no authority in", &certs, err);

    for (int i = 0; errc == OK && i < sk_X509_num(certs); i++) {
        X509_STORE *store = SSL_CTX_get_cert_store(ctx);
        X509 *cert = sk_X509_value(certs, i);

        /* With this flag, which libcurl always sets, OpenSSL accepts a listed leaf certificate. */
        if (X509_STORE_add_cert(store, cert) != 1 ||
            (i > 0 && tls_is_pin(cert) ? X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN)
                                       : SSL_CTX_add_client_CA(ctx, cert)) != 1) {
            errc = tls_pem_failed(err, "no authority in", ca_path);
        }
    }
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    return errc;
}

enum errc tls_file_read(const char *path, struct buf *out, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc errc = tls_pem_read_text(path, false, &text, err);

    if (errc == OK) {
        buf_append(out, text.data, text.len);
        errc =
            out->failed ? err_set(err, ERR_IO, "%s: too large for a certificate or key", path) : OK;
    }
    secret_fini(&text);
    return errc;
}

static enum errc context_new(const SSL_METHOD *method, const struct tls_files *files,
                             struct tls_context **ret, struct err *err) {
    static _Atomic uint64_t n_contexts;
    struct tls_context *context = calloc(1, sizeof(*context));
    enum errc errc = OK;

    if (context == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(pthread_mutex_init(&context->lock, NULL) == 0);
    context->number = ++n_contexts;
    context->ctx = SSL_CTX_new(method);
    if (context->ctx == NULL || !configure(context->ctx)) {
        ERR_clear_error();
        errc = err_default(err, ERR_CRYPTO);
    }
    if (errc == OK) {
        errc = load_own(context->ctx, files, err);
    }
    if (errc == OK && files->ca_path != NULL) {
        errc = load_authority(context->ctx, files->ca_path, err);
    } else if (errc == OK) {
        /* OpenSSL would search its empty store for our chain in every handshake. */
        (void)SSL_CTX_set_mode(context->ctx, SSL_MODE_NO_AUTO_CHAIN);
    }
    if (errc == OK) {
        *ret = context;
    } else {
        tls_context_free(context);
    }
    return errc;
}

static int is_before_1_3(SSL *session, int is_forward_secure) {
    (void)is_forward_secure;
    return SSL_version(session) < TLS1_3_VERSION;
}

/* A resumed TLS 1.3 handshake has a new key exchange (psk_dhe_ke, RFC 8446, 4.2.9), and early data
 * stays off. A stolen ticket key therefore decrypts no recorded traffic. A TLS 1.2 ticket would
 * contain the session's master secret, so such clients get none. OpenSSL generates the ticket key
 * for each context, and keeps it only in memory. */
static void allow_resumption(SSL_CTX *ctx) {
    (void)SSL_CTX_clear_options(ctx, SSL_OP_NO_TICKET | SSL_OP_ALLOW_NO_DHE_KEX);
    SSL_CTX_set_not_resumable_session_callback(ctx, is_before_1_3);
    (void)SSL_CTX_set_timeout(ctx, LIMIT_TLS_TICKET_S);
    CHECK(SSL_CTX_set_num_tickets(ctx, 1) == 1);
}

enum errc tls_server_new(const struct tls_files *files, struct tls_context **ret, struct err *err) {
    enum errc errc = context_new(TLS_server_method(), files, ret, err);

    if (errc == OK) {
        SSL_CTX_set_alpn_select_cb((*ret)->ctx, choose_protocol, NULL);
    }
    /* A resumed session would skip the check of a client's certificate, which may have expired. */
    if (errc == OK && files->ca_path == NULL) {
        allow_resumption((*ret)->ctx);
    }
    return errc;
}

enum errc tls_server_new_open(const struct tls_files *files, struct tls_context **ret,
                              struct err *err) {
    struct tls_context *context = NULL;
    enum errc errc;

    CHECK(files->ca_path != NULL);
    errc = tls_server_new(files, &context, err);
    if (errc == OK) {
        SSL_CTX_set_verify(context->ctx, SSL_VERIFY_PEER, NULL);
        *ret = context;
    }
    return errc;
}

void tls_allow_1_2(struct tls_context *context) {
    CHECK(SSL_CTX_set_min_proto_version(context->ctx, TLS1_2_VERSION) == 1);
}

enum errc tls_node_context_new(const struct tls_files *files, struct tls_context **ret,
                               struct err *err) {
    struct tls_context *context = NULL;
    enum errc errc;

    CHECK(files->ca_path != NULL);
    errc = context_new(TLS_method(), files, &context, err);
    if (errc == OK) {
        /* Few streams that are never idle for long: their buffers stay. */
        (void)SSL_CTX_clear_mode(context->ctx, SSL_MODE_RELEASE_BUFFERS);
        *ret = context;
    }
    return errc;
}

void tls_context_free(struct tls_context *context) {
    if (context != NULL) {
        SSL_CTX_free(context->ctx);
        CHECK(pthread_mutex_destroy(&context->lock) == 0);
        free(context);
    }
}

enum errc tls_reload(struct tls_context *context, const struct tls_files *files, struct err *err) {
    struct tls_context *fresh = NULL;
    enum errc errc = tls_server_new(files, &fresh, err);
    SSL_CTX *old;

    if (errc != OK) {
        return errc;
    }
    SSL_CTX_set_verify(fresh->ctx, SSL_CTX_get_verify_mode(context->ctx), NULL);
    CHECK(SSL_CTX_set_min_proto_version(fresh->ctx,
                                        (int)SSL_CTX_get_min_proto_version(context->ctx)) == 1);
    CHECK(pthread_mutex_lock(&context->lock) == 0);
    old = context->ctx;
    context->ctx = fresh->ctx;
    context->number = fresh->number;
    CHECK(pthread_mutex_unlock(&context->lock) == 0);
    fresh->ctx = old; /* sessions keep what they need of it */
    tls_context_free(fresh);
    return OK;
}

SSL *tls_accept(struct tls_context *context) {
    SSL *session;

    CHECK(pthread_mutex_lock(&context->lock) == 0);
    session = SSL_new(context->ctx);
    CHECK(pthread_mutex_unlock(&context->lock) == 0);
    if (session == NULL) {
        ERR_clear_error();
        return NULL;
    }
    SSL_set_accept_state(session);
    return session;
}

bool tls_context_name(const struct tls_context *context, struct tls_name *ret) {
    const X509 *cert = SSL_CTX_get0_certificate(context->ctx);

    return cert != NULL && tls_name_of(cert, ret);
}

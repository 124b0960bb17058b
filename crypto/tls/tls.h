/* TLS: contexts for the listeners, and the small certificate authority of a deployment.
 *
 * Between regions and between nodes: TLS 1.3 only, both sides show a certificate of the
 * deployment's own authority, whose name is "<region>.redoubt" (DNS, in the subject alternative
 * names), with "<node, 16 hex digits>.<region>.redoubt" beside it when it is a node's. One with two
 * regions or nodes, or a node of another region, names nothing. EC P-256 keys. OpenSSL's types stay
 * opaque (struct ssl_st). */
#ifndef CRYPTO_TLS_TLS_H
#define CRYPTO_TLS_TLS_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ssl_st;
struct tls_context;

/* A witness's certificate has the name "witness.<region>.redoubt" in place of its region's. A
 * caller that expects a full region therefore refuses it, and so does every former release. */
#define TLS_WITNESS_PREFIX "witness."
struct tls_label {
    char text[sizeof(TLS_WITNESS_PREFIX) + LIMIT_REGION_NAME];
};
/* Returns the name that a region's certificates have before ".redoubt". */
struct tls_label tls_region_label(const char *region, bool is_witness);

/* A site that has replaced a lost one under the same name has a higher *generation*. Its
 * certificates have the further name "<generation>.<label>.redoubt-site", which former releases
 * ignore. A certificate without such a name has generation 0. */
#define TLS_SITE_SUFFIX    ".redoubt-site"
#define TLS_GENERATION_MAX INT64_C(999999999999999)

/* Before any other use of OpenSSL: its memory is wiped when it is given back. */
void tls_global_init(void);

struct tls_files {
    const char *ca_path; /* NULL: no client certificate is asked for */
    const char *cert_path;
    const char *key_path;
};

/* A PEM file as the listeners understand it, however it was saved, for libraries that read it anew:
 * appended. ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc tls_file_read(const char *path, struct buf *out, struct err *err);

/* A server side for HTTP/1 (clients that ask for another protocol and not for it are refused), with
 * TLS 1.3. With a ca_path the client must show a certificate of it. Without a ca_path, clients of
 * TLS 1.3 can resume sessions. Returns owned. */
MUSTCHECK enum errc tls_server_new(const struct tls_files *files, struct tls_context **ret,
                                   struct err *err);
/* The same, but a client may also show none (tls_peer_is_anonymous); one that it shows must be
 * good.
 */
MUSTCHECK enum errc tls_server_new_open(const struct tls_files *files, struct tls_context **ret,
                                        struct err *err);
/* Lets in clients with TLS 1.2 too, for ciphers with forward secrecy that authenticate what they
 * encrypt. Before the first connection; a reload leaves it so. */
void tls_allow_1_2(struct tls_context *context);
void tls_context_free(struct tls_context *context);
/* Reads the files of a server side anew: streams that are accepted from now on have them,
 * those before go on (see tls_stream_is_still_trusted), and earlier tickets no longer resume a
 * session. On an error nothing has changed. From one thread, while others accept. */
MUSTCHECK enum errc tls_reload(struct tls_context *context, const struct tls_files *files,
                               struct err *err);
/* The region in the peer's verified certificate; false when there is none. */
MUSTCHECK bool tls_peer_region(const struct ssl_st *session, char *out, size_t out_size);
/* The node in it; 0 when it names none. */
uint64_t tls_peer_node(const struct ssl_st *session);

bool tls_peer_is_witness(const struct ssl_st *session);
uint64_t tls_peer_generation(const struct ssl_st *session);

/* The client showed no certificate at all. */
bool tls_peer_is_anonymous(const struct ssl_st *session);

/* Region and node that a certificate file names (node 0: none). */
struct tls_name {
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node;
    bool is_witness;
    uint64_t generation;
};
/* ERR_INVALID_PARAMETER: it names no region. ERR_IO, ERR_CRYPTO. */
MUSTCHECK enum errc tls_cert_name(const char *cert_path, struct tls_name *ret, struct err *err);
/* Returns 0 also if the file cannot be read, or names no region. */
uint64_t tls_cert_generation(const char *cert_path);

/* --- a TLS session without a socket: bytes in, bytes out. For the listeners and the transport
 * between nodes. One thread at a time. --- */
struct tls_stream;
/* The most plaintext that is written between two tls_stream_send. */
enum { TLS_STREAM_WRITE_MAX = 256 * 1024 };
/* For both roles; each shows its certificate and demands one of the authority. Returns owned; the
 * context may be freed before its streams. */
MUSTCHECK enum errc tls_node_context_new(const struct tls_files *files, struct tls_context **ret,
                                         struct err *err);
/* What the context's own certificate names; false when it names no region. */
MUSTCHECK bool tls_context_name(const struct tls_context *context, struct tls_name *ret);
/* NULL without memory. A client accepts only the server whose certificate names `region` and
 * `node`, and has its first bytes to send at once. Return owned. */
struct tls_stream *tls_stream_accept(struct tls_context *context);
struct tls_stream *tls_stream_connect(struct tls_context *context, const char *region,
                                      uint64_t node);
void tls_stream_free(struct tls_stream *stream);
/* Ciphertext from the socket. Borrowed until tls_stream_read has said that there is nothing now, or
 * tls_stream_has_input is false, which has to come before the next one. ERR_CRYPTO: the stream is
 * broken, with a reason in *err; what is left to send is an alert for the other side. */
MUSTCHECK enum errc tls_stream_receive(struct tls_stream *stream, const uint8_t *data, size_t len,
                                       struct err *err);
/* Returns false if tls_stream_read is certain to return nothing. */
bool tls_stream_has_input(const struct tls_stream *stream);
/* Plaintext that arrived, up to `size` bytes; *ret_len 0: nothing now. ERR_CRYPTO; ERR_UNAVAILABLE:
 * the other side closed. */
MUSTCHECK enum errc tls_stream_read(struct tls_stream *stream, uint8_t *out, size_t size,
                                    size_t *ret_len, struct err *err);
/* Encrypts all `len` bytes. Returns ERR_CRYPTO if the stream is broken or is in a handshake. */
MUSTCHECK enum errc tls_stream_write(struct tls_stream *stream, const uint8_t *data, size_t len,
                                     struct err *err);
/* Queues the alert close_notify. Returns false if the stream is broken, or was closed before. */
bool tls_stream_close(struct tls_stream *stream);
/* Ciphertext for the socket, appended to `out` (an empty one gets the stream's memory for its own).
 * ERR_NO_MEMORY, also when it does not fit: the stream is broken. */
MUSTCHECK enum errc tls_stream_send(struct tls_stream *stream, struct buf *out);
bool tls_stream_is_open(const struct tls_stream *stream); /* the handshake is done and verified */
/* Returns true if the handshake is complete. Unlike tls_stream_is_open, this does not require a
 * certificate from the peer. */
bool tls_stream_is_established(const struct tls_stream *stream);
/* Returns false if the peer has shown a certificate whose authority `context` no longer trusts.
 * The call is cheap unless the context has been reloaded or replaced since the last one. */
bool tls_stream_is_still_trusted(struct tls_stream *stream, struct tls_context *context);
/* For the tls_peer_ functions. Borrowed. */
const struct ssl_st *tls_stream_session(const struct tls_stream *stream);
/* The other side's region and node, once open. False when its certificate names no region. */
MUSTCHECK bool tls_stream_peer(const struct tls_stream *stream, struct tls_name *ret);

/* A new authority: certificate and private key (0600), ten years. Never overwrites. */
MUSTCHECK enum errc tls_ca_create(const char *cert_path, const char *key_path, struct err *err);
/* A certificate, server and client use, signed by the authority; names "<region>.redoubt",
 * localhost, and with a `node` (0: none) its name too. */
MUSTCHECK enum errc tls_cert_create(const char *ca_cert_path, const char *ca_key_path,
                                    const char *region, uint64_t node, const char *cert_path,
                                    const char *key_path, struct err *err);
/* The same in memory, or one for clients; all borrowed. */
struct tls_order {
    const char *ca_cert_path, *ca_key_path, *region;
    uint64_t node;
    /* Not NULL: for an API listener that clients call by these names or addresses, between commas.
       It names no region, and so opens nothing between nodes. */
    const char *hosts;
    bool is_witness;
    uint64_t generation; /* ignored with `hosts` */
};
enum { TLS_HOSTS_MAX = 2048 }; /* characters */
/* Certificate and key are appended, as PEM. */
MUSTCHECK enum errc tls_pair_make(const struct tls_order *order, struct buf *cert, struct buf *key,
                                  struct err *err);
/* The same as new files. */
MUSTCHECK enum errc tls_pair_create(const struct tls_order *order, const char *cert_path,
                                    const char *key_path, struct err *err);
/* A DNS name, an IPv4 address, or an IPv6 address in brackets; no name of a region or a node. */
bool tls_host_is_valid(const char *host, size_t len);
/* Whether clients accept this certificate for that host, if they trust its authority. */
bool tls_cert_has_host(const char *cert_path, const char *host);
/* A node's certificate in two parts, when the authority's key is elsewhere: a key (0600) and a
 * request (PEM) here, the certificate (PEM) there; both are appended. The names are the signer's to
 * decide: nothing but the public key is taken from the request. ERR_MALFORMED: it is none, not
 * signed with its own key, or the key is not EC P-256. */
MUSTCHECK enum errc tls_request_create(const char *key_path, struct buf *ret_request,
                                       struct err *err);
MUSTCHECK enum errc tls_request_sign(const struct tls_order *order, const uint8_t *request,
                                     size_t len, struct buf *ret_cert, struct err *err);
/* When a certificate ends, seconds since 1970. */
MUSTCHECK enum errc tls_cert_expiry(const char *cert_path, int64_t *ret, struct err *err);
/* Why a certificate does not count, whatever it names. */
enum tls_distrust {
    TLS_DISTRUST_NONE,
    TLS_DISTRUST_AUTHORITY, /* another one than ours has signed it */
    TLS_DISTRUST_TIME,      /* it has ended, or has not begun */
};
/* `verified`: OpenSSL's X509_V_... */
enum tls_distrust tls_distrust_of(long verified);
/* Of the certificates in these bytes of a stranger, the one with this fingerprint (64 hex digits),
 * alone, as a new file: whatever else is there is trusted by nobody. ERR_ACCESS_DENIED: none has
 * it. ERR_INVALID_PARAMETER: no fingerprint. Never overwrites. */
MUSTCHECK enum errc tls_authority_keep(const uint8_t *pem, size_t len, const char *fingerprint,
                                       const char *cert_path, struct err *err);
/* Is it among them? The same errors. */
MUSTCHECK enum errc tls_authority_find(const uint8_t *pem, size_t len, const char *fingerprint,
                                       struct err *err);
/* SHA-256 fingerprint of a certificate file as 64 hex digits. */
MUSTCHECK enum errc tls_fingerprint(const char *cert_path, char out[65], struct err *err);
/* SHA-1 of the first certificate in a PEM text, as 40 hex digits: as IAM names those of identity
 * providers. False: there is none. */
enum { TLS_THUMBPRINT = 40 };
MUSTCHECK bool tls_thumbprint(const char *pem, size_t len, char out[TLS_THUMBPRINT + 1]);

#endif

/* The bytes of one accepted connection, plain or through TLS, with a buffer for each direction.
 *
 * A request and its answer normally cost one system call each. An idle socket holds no buffer, and
 * plaintext is wiped when it has been used. The caller watches the descriptor. One thread. */
#ifndef API_HTTP_HTTP_SOCKET_H
#define API_HTTP_HTTP_SOCKET_H

#include "base/buf.h"
#include "crypto/tls/tls.h"

#include <sys/uio.h>

struct http_socket {
    int fd;                 /* owned */
    struct tls_stream *tls; /* owned; NULL on a plain socket, and before http_socket_greet */
    bool awaits_hello;      /* `input` is the client's TLS hello, which is not answered yet */
    struct buf input, output;
    size_t input_used, output_sent;
};

void http_socket_init(struct http_socket *socket, int fd, bool has_tls);
void http_socket_fini(struct http_socket *socket);

/* Reads from the descriptor once, and adds the plaintext to the input. Input may have been added
 * even if this fails. ERR_UNAVAILABLE: the client has stopped sending. ERR_CRYPTO: TLS has failed,
 * with the reason in *err. ERR_IO, ERR_NO_MEMORY. */
MUSTCHECK enum errc http_socket_receive(struct http_socket *socket, struct err *err);
/* Answers the client's hello if it is complete. This is the expensive step of a handshake, so the
 * caller chooses its time. Fails like http_socket_receive. */
MUSTCHECK enum errc http_socket_greet(struct http_socket *socket, struct tls_context *context,
                                      struct err *err);

static inline size_t http_socket_unread(const struct http_socket *socket) {
    return socket->input.len - socket->input_used;
}

static inline const uint8_t *http_socket_input(const struct http_socket *socket) {
    return socket->input.data + socket->input_used;
}

void http_socket_consume(struct http_socket *socket, size_t len);

/* Sends as much as the kernel takes, and keeps a copy of the rest for http_socket_flush. Both
 * return false if the connection has failed. */
MUSTCHECK bool http_socket_send(struct http_socket *socket, struct iovec pieces[2]);
MUSTCHECK bool http_socket_flush(struct http_socket *socket);

/* Sends TLS's close_notify once, unless a response is cut short. The call does not wait. */
void http_socket_end_output(struct http_socket *socket);

static inline bool http_socket_has_output(const struct http_socket *socket) {
    return socket->output.len > 0;
}

#endif

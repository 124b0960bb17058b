/* Signs outgoing requests with AWS Signature Version 4. Does no I/O. */
#ifndef CRYPTO_SIGV4_SIGV4_CLIENT_H
#define CRYPTO_SIGV4_SIGV4_CLIENT_H

#include "crypto/sigv4/credentials.h"
#include "crypto/sigv4/sigv4.h"

/* The credentials to sign with. All pointers are borrowed. */
struct sigv4_signer {
    const char *id;
    const struct secret *key;
    const struct secret *token; /* the session token, or NULL */
};
/* Returns a signer for the first key in `credentials`. */
struct sigv4_signer sigv4_signer_of(const struct credentials *credentials);

struct sigv4_field {
    const char *name, *value;
};

enum { SIGV4_MORE_MAX = 5 };

/* All pointers are borrowed. */
struct sigv4_call {
    const char *method;
    const char *host; /* the value of the Host header */
    const char *path; /* exactly as sent */
    const char *query;
    /* Further headers to sign, with lower-case names. A header with a NULL value is skipped. */
    struct sigv4_field more[SIGV4_MORE_MAX];
    const void *body;
    size_t len;
    const char *body_sha256; /* hexadecimal; NULL: computed from `body` */
    const char *region;
    const char *service;
    int64_t now_ms;
};

/* The "Name: value" header lines to send. Wipe them after use, because the token is secret. */
struct sigv4_lines {
    char date[64];
    char authorization[1024];
    char token[SIGV4_TOKEN_MAX + 64]; /* "" for a long-term key */
};

/* Returns false if memory runs out or a part of the request is too long. */
MUSTCHECK bool sigv4_call_sign(const struct sigv4_signer *signer, const struct sigv4_call *call,
                               struct sigv4_lines *ret);

#endif

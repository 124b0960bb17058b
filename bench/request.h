/* What the load generators share: signed requests, and answers that end where they say.
 *
 * Any failure to connect ends the program; nothing here is for production. One thread. */
#ifndef BENCH_REQUEST_H
#define BENCH_REQUEST_H

#include "base/world.h"
#include "crypto/sigv4/sigv4.h"

#include <stddef.h>
#include <stdint.h>
#include <time.h>

enum {
    VALUE_MAX = 2048,
    BODY_MAX = VALUE_MAX + 1024,
    REQUEST_MAX = BODY_MAX + 1024,
    RESPONSE_MAX = 64 * 1024,
};

/* Signs for one region at one address, with a key that is derived once a day, as an SDK does. */
struct signer {
    const char *host, *region; /* borrowed */
    unsigned port;
    const char *key_id;
    const char *session_token; /* NULL for a long-term key */
    struct secret secret_key;
    time_t seconds; /* of the last request, and as a text: */
    char timestamp[17];
    char date[9];
    uint8_t key[32];
};

/* Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. */
void signer_init(struct signer *signer, const char *host, unsigned port, const char *region);
/* Signs with temporary credentials from now on. Borrows `key_id` and `token`. */
void signer_set_session(struct signer *signer, const char *key_id, const char *secret,
                        const char *token);
void signer_fini(struct signer *signer);
/* Into out[REQUEST_MAX]; returns its length. */
size_t signed_request(struct signer *signer, char *out, const char *operation, const char *body);
/* Writes an unsigned HTTP request to `out`, and returns its length. `signer` supplies only the host
 * and port. `headers` holds zero or more extra header lines, each ending in CRLF. */
size_t plain_request(const struct signer *signer, char out[REQUEST_MAX], const char *method,
                     const char *path, const char *headers, const char *body);

uint64_t now_ns(void); /* monotonic */
/* A blocking socket without delay. */
int open_socket(const char *host, unsigned port);
/* The length of the whole answer that begins with these `received` bytes, which a zero follows; 0
 * while its head is incomplete. */
size_t answer_length(const char *response, size_t received);
/* One of 2^64, all alike. */
uint64_t any_number(uint64_t seed);
int compare_samples(const void *a, const void *b); /* uint32_t */
/* Of sorted samples. */
uint32_t percentile(const uint32_t *samples, size_t n, double part);

#endif

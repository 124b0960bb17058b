#include "api/watched_reads.h"

#include "base/check.h"
#include "crypto/digest.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct watched_reads {
    pthread_mutex_t lock;
    struct {
        uint8_t digest[DIGEST_SIZE];
        uint64_t at_ms; /* 0 if the slot is free */
    } rows[WATCHED_READS];
};

struct watched_reads *watched_reads_new(void) {
    struct watched_reads *reads = calloc(1, sizeof(*reads));

    if (reads != NULL) {
        CHECK(pthread_mutex_init(&reads->lock, NULL) == 0);
    }
    return reads;
}

void watched_reads_free(struct watched_reads *reads) {
    if (reads != NULL) {
        CHECK(pthread_mutex_destroy(&reads->lock) == 0);
        free(reads);
    }
}

bool watched_reads_repeat(struct watched_reads *reads, const void *what, size_t len,
                          uint64_t now_ms) {
    uint8_t digest[DIGEST_SIZE];
    bool is_repeat = false;
    size_t oldest = 0;

    if (reads == NULL) {
        return false;
    }
    digest_sha256(what, len, digest);
    CHECK(pthread_mutex_lock(&reads->lock) == 0);
    for (size_t i = 0; i < WATCHED_READS && !is_repeat; i++) {
        is_repeat = reads->rows[i].at_ms != 0 && now_ms < reads->rows[i].at_ms + WATCHED_MS &&
                    digest_equal(reads->rows[i].digest, digest, sizeof(digest));
        oldest = reads->rows[i].at_ms < reads->rows[oldest].at_ms ? i : oldest;
    }
    if (!is_repeat) {
        memcpy(reads->rows[oldest].digest, digest, sizeof(digest));
        reads->rows[oldest].at_ms = now_ms;
    }
    CHECK(pthread_mutex_unlock(&reads->lock) == 0);
    return is_repeat;
}

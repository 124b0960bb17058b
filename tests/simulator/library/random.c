/* Random bytes. Each process has a generator that the simulation's seed determines. */
#include "library.h"

#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

static void fill(uint64_t *state, void *ret, size_t len) {
    for (size_t at = 0; at < len; at += sizeof(uint64_t)) {
        const uint64_t bits = random_next(state);
        memcpy((char *)ret + at, &bits, len - at < sizeof(bits) ? len - at : sizeof(bits));
    }
}

EXPORT ssize_t getrandom(void *ret, size_t len, unsigned flags) {
    if (self == NULL) {
        return REAL(getrandom)(ret, len, flags);
    }
    fill(&own_process()->random, ret, len);
    return (ssize_t)len;
}

EXPORT int getentropy(void *ret, size_t len) {
    return getrandom(ret, len, 0) >= 0 ? 0 : -1;
}

/* OpenSSL has a generator of its own, because the machine's settings decide how much it draws. */
static uint64_t openssl_random;

static int openssl_bytes(unsigned char *ret, int len) {
    fill(&openssl_random, ret, (size_t)len);
    return 1;
}

static int openssl_status(void) {
    return 1;
}

/* OpenSSL's own generators mix the addresses of their objects into their seeds, so this function
 * replaces them. It is Redoubt's first call of OpenSSL, and fails if another call precedes it. */
EXPORT int CRYPTO_set_mem_functions(CRYPTO_malloc_fn allocate, CRYPTO_realloc_fn reallocate,
                                    CRYPTO_free_fn release) {
    static const RAND_METHOD method = {
        .bytes = openssl_bytes, .pseudorand = openssl_bytes, .status = openssl_status};

    openssl_random = random_next(&own_process()->random);
    return REAL(CRYPTO_set_mem_functions)(allocate, reallocate, release) &&
           REAL(RAND_set_rand_method)(&method);
}

#include "api/console_links.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/wipe.h"
#include "crypto/digest.h"

#include <pthread.h>
#include <stdint.h>
#include <string.h>

struct link {
    uint8_t digest[DIGEST_SIZE]; /* the SHA-256 of the link's text */
    uint64_t until_ms;           /* the monotonic expiry time; 0 if the slot is free */
    struct secret grant;         /* owned */
};

struct console_links {
    const struct world *world;
    pthread_mutex_t lock;
    struct link links[CONSOLE_LINKS];
};

static void link_end(struct link *link) {
    secret_fini(&link->grant);
    wipe(link, sizeof(*link));
}

struct console_links *console_links_new(const struct world *world) {
    struct console_links *links = wipe_calloc(1, sizeof(*links));

    if (links != NULL) {
        links->world = world;
        CHECK(pthread_mutex_init(&links->lock, NULL) == 0);
    }
    return links;
}

void console_links_free(struct console_links *links) {
    if (links == NULL) {
        return;
    }
    for (size_t i = 0; i < CONSOLE_LINKS; i++) {
        link_end(&links->links[i]);
    }
    CHECK(pthread_mutex_destroy(&links->lock) == 0);
    wipe_free(links);
}

/* A link begins with its node's id and a hash of its region. The remaining 160 bits are random. */
enum { NODE_BYTES = 8, REGION_BYTES = 4 };

static void write_origin(const char *region, uint64_t node, uint8_t *out) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(region, strlen(region), digest);
    put_be64(out, node);
    memcpy(out + NODE_BYTES, digest, REGION_BYTES);
}

bool console_link_is_from(const char *link, const char *region, uint64_t *ret_node) {
    uint8_t given[NODE_BYTES + REGION_BYTES], wanted[sizeof(given)];

    if (strlen(link) != CONSOLE_LINK_TEXT ||
        !hex_decode(link, 2 * sizeof(given), given, sizeof(given))) {
        return false;
    }
    *ret_node = get_be64(given);
    write_origin(region, *ret_node, wanted);
    return memcmp(given, wanted, sizeof(given)) == 0;
}

enum errc console_links_add(struct console_links *links, const char *region, uint64_t node,
                            const struct buf *grant, char ret[CONSOLE_LINK_TEXT + 1]) {
    uint8_t bytes[CONSOLE_LINK_TEXT / 2];
    struct secret copy;
    struct link *oldest = &links->links[0];

    if (grant->failed || !secret_init_copy(&copy, grant->data, grant->len)) {
        return ERR_NO_MEMORY;
    }
    world_random(links->world, bytes, sizeof(bytes));
    write_origin(region, node, bytes);
    hex_encode(bytes, sizeof(bytes), ret);
    wipe(bytes, sizeof(bytes));
    CHECK(pthread_mutex_lock(&links->lock) == 0);
    for (size_t i = 1; i < CONSOLE_LINKS; i++) {
        oldest = links->links[i].until_ms < oldest->until_ms ? &links->links[i] : oldest;
    }
    link_end(oldest);
    digest_sha256(ret, CONSOLE_LINK_TEXT, oldest->digest);
    oldest->until_ms = world_mono_ms(links->world) + CONSOLE_LINK_MS;
    oldest->grant = copy;
    CHECK(pthread_mutex_unlock(&links->lock) == 0);
    return OK;
}

bool console_links_take(struct console_links *links, const char *text, struct buf *ret) {
    const uint64_t now_ms = world_mono_ms(links->world);
    uint8_t digest[DIGEST_SIZE];
    bool is_found = false;

    digest_sha256(text, strlen(text), digest);
    CHECK(pthread_mutex_lock(&links->lock) == 0);
    for (size_t i = 0; i < CONSOLE_LINKS; i++) {
        struct link *link = &links->links[i];
        if (link->until_ms <= now_ms) {
            link_end(link);
        } else if (digest_equal(link->digest, digest, sizeof(digest))) {
            buf_append(ret, link->grant.data, link->grant.len);
            link_end(link);
            is_found = true;
        }
    }
    CHECK(pthread_mutex_unlock(&links->lock) == 0);
    return is_found;
}

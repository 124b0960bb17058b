#include "replication/page_order.h"

#include "storage/engine/key.h"
#include "storage/groups/groups.h"

#include <pthread.h>
#include <string.h>

/* A new stream replaces the oldest one. A group has one stream, except during a takeover. */
static struct {
    pthread_mutex_t lock;
    struct page_position ends[2 * ALL_GROUPS_MAX];
    size_t oldest;
} streams = {.lock = PTHREAD_MUTEX_INITIALIZER};

struct page_position page_position_of(const Redoubt__GroupReport *report,
                                      const Redoubt__GroupPage *page) {
    const Redoubt__GroupPeer *sender = report->self;
    const Redoubt__GroupEpoch *epoch = sender->promised;

    if (page == NULL || epoch == NULL) {
        return (struct page_position){.stream = 0};
    }
    const uint64_t numbers[] = {report->id, (uint64_t)epoch->began_ms, epoch->round, epoch->term,
                                key_hash(0, sender->region, strlen(sender->region))};

    return (struct page_position){.stream = key_hash(0, numbers, sizeof(numbers)),
                                  .after = page->after,
                                  .through = page->through};
}

/* The caller holds the lock. */
static struct page_position *find_end(uint64_t stream) {
    for (size_t i = 0; i < ARRAY_LEN(streams.ends); i++) {
        if (streams.ends[i].stream == stream) {
            return &streams.ends[i];
        }
    }
    return NULL;
}

bool page_is_early(const struct page_position *position) {
    if (position->stream == 0) {
        return false;
    }
    CHECK(pthread_mutex_lock(&streams.lock) == 0);
    const struct page_position *end = find_end(position->stream);
    const bool is_early = end != NULL && position->after > end->through;

    CHECK(pthread_mutex_unlock(&streams.lock) == 0);
    return is_early;
}

void page_note_proposed(const struct page_position *position) {
    if (position->stream == 0) {
        return;
    }
    CHECK(pthread_mutex_lock(&streams.lock) == 0);
    struct page_position *end = find_end(position->stream);

    if (end == NULL) {
        streams.ends[streams.oldest] = *position;
        streams.oldest = (streams.oldest + 1) % ARRAY_LEN(streams.ends);
    } else if (position->through > end->through) {
        *end = *position;
    }
    CHECK(pthread_mutex_unlock(&streams.lock) == 0);
}

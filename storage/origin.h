/* Where a replica comes from, or a promoted secret came from, and where a secret lives on. Pure;
 * any thread. */
#ifndef STORAGE_ORIGIN_H
#define STORAGE_ORIGIN_H

#include "storage/record.pb-c.h"
#include "storage/successors.h"

#include <stdbool.h>
#include <string.h>

/* NULL is from nowhere. */
static inline bool origin_is(const Redoubt__Origin *origin, const char *region) {
    return origin != NULL && origin->region != NULL && strcmp(origin->region, region) == 0;
}

/* Orders two senders of a group's secret by their epochs (Link.epoch_ms), and then by name. */
static inline bool sender_is_later(int64_t epoch_ms, const char *region, int64_t other_ms,
                                   const char *other) {
    return epoch_ms > other_ms ||
           (epoch_ms > 0 && epoch_ms == other_ms && strcmp(region, other) > 0);
}

static inline bool feeders_have(char *const *feeders, size_t n, const char *region) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(feeders[i], region) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if a link that `region` made in the epoch `epoch_ms` takes a replica over from
 * another member of a failover group. The replica's present sender must have named that region. */
static inline bool origin_yields_to(const Redoubt__Origin *origin, const char *region,
                                    int64_t epoch_ms) {
    return origin != NULL && !origin_is(origin, region) &&
           feeders_have(origin->feeders, origin->n_feeders, region) &&
           sender_is_later(epoch_ms, region, origin->epoch_ms, origin->region);
}

/* The secret is scheduled for deletion, and its owner has given the name to that region with that.
 * RestoreSecret takes it back. */
static inline bool name_is_given(const Redoubt__Secret *secret, const char *region) {
    const Redoubt__Successor *successor = successors_find(secret, region);

    return secret->has_deletion_ms && successor != NULL && successor->given;
}

#endif

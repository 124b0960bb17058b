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

/* The secret is scheduled for deletion, and its owner has given the name to that region with that.
 * RestoreSecret takes it back. */
static inline bool name_is_given(const Redoubt__Secret *secret, const char *region) {
    const Redoubt__Successor *successor = successors_find(secret, region);

    return secret->has_deletion_ms && successor != NULL && successor->given;
}

#endif

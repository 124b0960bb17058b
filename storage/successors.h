/* A successor is a region that has promoted its replica of a primary. The primary lists its
 * successors until an administrator resolves the conflict ("Successors" in
 * replication/PROTOCOL.md). Secret.successor is the first successor, and its `others` are the rest.
 * The functions have no side effects, and any thread may call them. */
#ifndef STORAGE_SUCCESSORS_H
#define STORAGE_SUCCESSORS_H

#include "base/limits.h"
#include "model/levels.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>

enum {
    SUCCESSORS_MAX = LIMIT_PEERS,
    SUCCESSORS_TEXT = LIMIT_REGION_NAME + 32,
};

size_t successors_count(const Redoubt__Secret *secret);
/* `at` must be less than successors_count. The result is borrowed from the secret. */
Redoubt__Successor *successors_at(const Redoubt__Secret *secret, size_t at);
/* The result is borrowed from the secret. NULL: `region` is not a successor. */
Redoubt__Successor *successors_find(const Redoubt__Secret *secret, const char *region);
/* Returns true if a successor pauses the secret's rotation. */
bool successors_pause(const Redoubt__Secret *secret);
/* Writes the successors' region names for a message, such as "a, b and 3 more", or "" for none. */
void successors_write(const Redoubt__Secret *secret, char out[SUCCESSORS_TEXT]);

#endif

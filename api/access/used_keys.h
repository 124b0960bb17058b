/* A node's table of the access keys that it has recently verified. Requests only update the table.
 * jobs/key_use_recorder.h stores its content from time to time. Any thread. */
#ifndef API_ACCESS_USED_KEYS_H
#define API_ACCESS_USED_KEYS_H

#include "api/protocol/aws_service.h"
#include "storage/access_key_uses.h"

enum {
    /* The table has room for this many keys, which take 2.6 MB if all are in use. */
    USED_KEYS_MAX = 16384,
    /* After a key's use has been stored, its next use waits this long to be stored. */
    USED_KEYS_HOLD_MS = 60 * 1000,
};

struct used_keys;

struct used_key {
    char id[ACCESS_KEY_USE_ID_MAX + 1];
    enum aws_service_id service;
    int64_t used_ms;
};

/* Returns owned, or NULL without memory. */
struct used_keys *used_keys_new(void);
/* Accepts NULL. */
void used_keys_free(struct used_keys *keys);

/* Notes a use, to the second. The use is dropped if the table is full of uses that are not stored
 * yet. `keys` may be NULL. */
void used_keys_note(struct used_keys *keys, const char *id, enum aws_service_id service,
                    int64_t now_ms);
/* Returns false if the table has no use of the key. `keys` may be NULL. */
MUSTCHECK bool used_keys_find(struct used_keys *keys, const char *id, struct used_key *ret);

/* Copies up to `max` uses that are due to be stored, and returns their number. With `wants_all`,
 * no use is held back. `mono_ms` is the monotonic time. */
size_t used_keys_due(struct used_keys *keys, uint64_t mono_ms, bool wants_all, struct used_key *out,
                     size_t max);
/* Reports that these uses have been stored. */
void used_keys_stored(struct used_keys *keys, uint64_t mono_ms, const struct used_key *uses,
                      size_t n);
/* Returns the number of uses that were dropped since the last call. */
uint64_t used_keys_take_dropped(struct used_keys *keys);

#endif

/* Tells another region which of the secrets that it has promoted are writable in this region too.
 *
 *   POST /v1/primaries   body:   fingerprints in ascending order, 8 bytes each, little-endian
 *                        answer: the number of duplicates and the number of kept secrets, in 8 such
 *                                bytes each, then the names of the first duplicates as text
 *
 * A match is a kept secret if it is the former primary and an administrator has decided that both
 * stay. Every other match is a duplicate.
 *
 * A fingerprint is a hash of a secret's account, name and suffix. So the request reveals no name
 * to a region that never had the secret, and the answer names only secrets that both regions have.
 * Any node answers, once it knows that its state is current. */
#ifndef API_PEER_PRIMARIES_ENDPOINT_H
#define API_PEER_PRIMARIES_ENDPOINT_H

#include "api/request.h"
#include "storage/groups/groups.h"
#include "storage/view_names.h"

#define PRIMARIES_PATH "/v1/primaries"

enum {
    PRIMARIES_MAX = 128 * 1024, /* fingerprints in a query: half of LIMIT_HTTP_BODY */
    PRIMARIES_COUNTS = 16,      /* bytes before the names in an answer */
    PRIMARIES_NAMES = 1024,     /* bytes of names in an answer */
    PRIMARIES_TURN = 1024,      /* secrets that are read from one view */
};

/* Returns whether clients can write: the secret is not a replica, not scheduled for deletion, and
 * not in a failover group that this region cannot change. `groups` may be NULL. */
bool primary_is_writable(const Redoubt__Groups *groups, const struct name_place *place,
                         const Redoubt__Secret *secret);
/* Returns the fingerprint of a writable secret, which is the same in every region. This function
 * has no side effects. */
uint64_t primary_fingerprint(const struct name_place *place, const Redoubt__Secret *secret);
/* Compares two little-endian fingerprints, for qsort and bsearch. This function has no side
 * effects. */
int primary_fingerprint_order(const void *a, const void *b);

/* The handler for the peer listener. Runs on a worker thread. */
void primaries_handle(struct exchange *exchange, const struct service *service);

#endif

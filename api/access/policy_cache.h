/* Compiled policies between requests: to compile a document takes a hundred times as long as to
 * decide by it.
 *
 * A bundle is what is compiled together: the one document that its text names, or all that binds a
 * user or a role, as of a revision of the directory. It does not change; who holds one keeps it.
 * The cache has a few places for each name, where the bundle that was not used for longest gives
 * way. It holds LIMIT_POLICIES_KEPT_BYTES at most. Any thread. */
#ifndef API_ACCESS_POLICY_CACHE_H
#define API_ACCESS_POLICY_CACHE_H

#include "model/policy.h"

#include <stdatomic.h>

struct policy_bundle {
    atomic_uint holders;
    struct policy **items; /* owned */
    size_t n;
    struct policy *boundary; /* owned; NULL: none */
    uint64_t fingerprint;    /* a hash of the documents of a user or role; 0 for other bundles */
    char *arn; /* owned; of the role or user itself, not of its session; NULL: not known */
};

/* What a bundle is known by; all of it counts. Borrowed. */
struct policy_bundle_name {
    enum policy_use use;
    const char *text; /* a document, or the name of an entry of the directory */
    uint64_t epoch;   /* of the directory; 0: a document */
    uint64_t revision;
};

struct policy_cache;

/* Returns owned; NULL without memory. */
struct policy_cache *policy_cache_new(void);
void policy_cache_free(struct policy_cache *cache); /* NULL is fine */

/* Returns held; NULL: it is not there, or there is no cache. */
struct policy_bundle *policy_cache_find(struct policy_cache *cache,
                                        const struct policy_bundle_name *name);
/* Without memory, or a cache (NULL), nothing is kept. */
void policy_cache_keep(struct policy_cache *cache, const struct policy_bundle_name *name,
                       struct policy_bundle *bundle);

/* With room for `n` policies, none of them there yet. Returns held; NULL without memory. */
struct policy_bundle *policy_bundle_new(size_t n);
void policy_bundle_release(struct policy_bundle *bundle); /* NULL is fine */

#endif

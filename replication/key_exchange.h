/* Builds and accepts the description of a multi-Region key that one region sends to another.
 *
 * Messages hold key material in plaintext, so they live in the site's arena, which is wiped. They
 * must never be logged or proposed. Any thread may call these functions. */
#ifndef REPLICATION_KEY_EXCHANGE_H
#define REPLICATION_KEY_EXCHANGE_H

#include "replication/key_exchange.pb-c.h"
#include "storage/kms_regions.h"

#define KEY_EXCHANGE_PATH "/v1/keys/exchange"

/* Describes `key` for the region `to`, with the material of the versions that `known` lacks. If
 * `known` is NULL, no material is included. *ret borrows from `key`. */
MUSTCHECK enum errc shared_key_describe(const struct kms_site *site, const Redoubt__Key *key,
                                        const char *to, const Redoubt__Key *known,
                                        Redoubt__SharedKey **ret);
/* Returns true if `shared` describes a key that the region `from` claims to have. */
bool shared_key_is_valid(const Redoubt__SharedKey *shared, const char *from);
/* Merges a description into `key`, which may be empty (kms_regions_empty_key). Returns
 * ERR_MALFORMED unless the sender proves that it has the same key. After an error, `key` must be
 * discarded. */
MUSTCHECK enum errc shared_key_accept(const struct kms_site *site, Redoubt__Key *key,
                                      const char *from, const Redoubt__SharedKey *shared);
/* Like shared_key_accept, for the response to a description of `sent`. A refusal in the response
 * becomes the error. If the region has no such key, its entry is marked as deleted. */
MUSTCHECK enum errc shared_key_accept_response(const struct kms_site *site, Redoubt__Key *key,
                                               const Redoubt__Key *sent, const char *from,
                                               const Redoubt__SharedKey *response);
/* Returns the error with which the other region refused the key, and copies its reason into `err`.
 * Returns OK if the region did not refuse. */
MUSTCHECK enum errc shared_key_refusal(const Redoubt__SharedKey *response, struct err *err);
/* Returns true if the other region lacks one of the versions of `key`. */
bool shared_key_lacks_version(const Redoubt__Key *theirs, const Redoubt__Key *key);

#endif

/* Wraps the KMS keys of a failover group's page under this region's root key, and encrypts the
 * page's values under these keys (replication/GROUPS.md, "KMS keys"). Any thread may call these
 * functions. */
#ifndef REPLICATION_GROUPS_GROUP_INBOUND_KEYS_H
#define REPLICATION_GROUPS_GROUP_INBOUND_KEYS_H

#include "replication/batch.pb-c.h"
#include "state/commands/command.pb-c.h"
#include "storage/vault.h"

/* Sets item->keys to the keys of `wire`, which are changed in place with memory from `allocator`.
 * The caller frees the array, also after an error. Returns ERR_MALFORMED for an invalid key. */
MUSTCHECK enum errc group_inbound_wrap_keys(struct keyring *keyring, ProtobufCAllocator *allocator,
                                            const Redoubt__WireItem *wire,
                                            Redoubt__InboundItem *item);

/* All members are borrowed. */
struct value_destination {
    struct keyring *keyring;
    const struct view *view;
    const struct vault_place *place;
    const char *own_key;               /* this region's key for the secret; may be NULL */
    bool has_named_key;                /* a caller has chosen `own_key` for this region */
    const Redoubt__InboundItem *items; /* the page's items so far, whose keys are not stored yet */
    size_t n_items;
};

/* Encrypts a value under the keys that it lists. The caller frees *ret, also after an error.
 * Returns ERR_OUTDATED if one of the group's keys has not arrived, ERR_RESOURCE_NOT_FOUND if the
 * default key has to be created first, and ERR_ENCRYPTION_FAILURE if `own_key` is not usable. */
MUSTCHECK enum errc group_inbound_seal(const struct value_destination *to,
                                       const Redoubt__WireValue *value, Redoubt__Sealed **ret,
                                       uint8_t ret_digest[32]);
/* Returns this region's own ciphertext of a value whose key `key_id` has been deleted. If there is
 * none, it returns one that no key decrypts. The caller frees *ret. */
MUSTCHECK enum errc group_inbound_keep_destroyed(const struct value_destination *to,
                                                 const char *key_id, Redoubt__Sealed **ret,
                                                 uint8_t ret_digest[32]);

#endif

/* Chooses this region's KMS keys for the values of an arriving secret, and encrypts the values. It
 * serves ordinary replicas and the pages of failover groups. Any thread may call these functions.
 */
#ifndef REPLICATION_INBOUND_VALUES_H
#define REPLICATION_INBOUND_VALUES_H

#include "replication/batch.pb-c.h"
#include "replication/inbound.h"
#include "storage/view.h"

/* All members are borrowed. */
struct inbound_batch {
    const struct inbound_context *context;
    const struct view *view;
    const Redoubt__WireBatch *wire;
    bool is_group; /* the batch's items are a page of a failover group */
    unsigned region_level;
    const Redoubt__InboundItem *items; /* the command's items, with the keys that a page brings */
};

/* The encrypted values of one item. */
struct sealed_values {
    Redoubt__NewValue
        *values; /* `sealed` and `former_key` are owned, and `version_id` is borrowed */
    Redoubt__NewValue **ptrs;
    uint8_t (*digests)[32];
    size_t n;
    char *key_name; /* owned; the key for the record of a group's secret, or NULL */
};

/* Encrypts the values of the valid item `at`. The caller zeroes *ret first, and finishes it also
 * after an error. Returns ERR_RESOURCE_NOT_FOUND if the default key has to be created first,
 * ERR_OUTDATED if one of the group's keys has not arrived, and ERR_ACCESS_DENIED if an
 * administrator has to map a key. ERR_INVALID_PARAMETER and ERR_ENCRYPTION_FAILURE mean an unusable
 * key. */
MUSTCHECK enum errc inbound_values_seal(const struct inbound_batch *batch, size_t at,
                                        struct sealed_values *ret, struct err *err);
void sealed_values_fini(struct sealed_values *sealed);

#endif

/* Chooses the KMS key under which this region stores a secret from a failover group's page. Any
 * thread may call this function. */
#ifndef REPLICATION_GROUPS_GROUP_INBOUND_H
#define REPLICATION_GROUPS_GROUP_INBOUND_H

#include "replication/batch.pb-c.h"
#include "storage/view.h"

/* Sets *ret_name to the name for the secret's record, which is NULL for the default key, and
 * *ret_id to the key for vault_seal, which may be NULL if no value needs that key. The caller frees
 * both, also after an error. `batch` has a valid report, and `item` a valid secret.
 *
 * Returns the errors of vault_resolve_key, or ERR_ACCESS_DENIED if an administrator has to map the
 * key. A secret under a customer key never gets the default key. */
MUSTCHECK enum errc group_inbound_key(const struct view *view, const Redoubt__WireBatch *batch,
                                      const Redoubt__WireItem *item, char **ret_name, char **ret_id,
                                      struct err *err);

/* Finds the local KMS key under which to store a received value whose version has a former key.
 * Use it if `value->key_ids` names no key. The caller frees *ret_id. Returns ERR_ACCESS_DENIED if
 * an administrator has to map the key, and ERR_RESOURCE_NOT_FOUND if the default key has to be
 * created first. */
MUSTCHECK enum errc group_inbound_former_key(const struct view *view,
                                             const Redoubt__WireBatch *batch,
                                             const Redoubt__WireItem *item,
                                             const Redoubt__WireValue *value, char **ret_id);

/* Sets *ret to true if this member has already refused the item's secret because it had no matching
 * KMS key. An administrator must then map a key with --map-key. */
MUSTCHECK enum errc group_inbound_awaits_mapping(const struct view *view,
                                                 const Redoubt__WireBatch *batch,
                                                 const Redoubt__WireItem *item, bool *ret);

#endif

/* Gives a member of a failover group the multi-Region keys back that it has lost in a rebuild or a
 * restore ("Multi-Region keys" in replication/PROTOCOL.md).
 *
 * Another member has the material, and a copy of the lost key's policy, tags, aliases and grants.
 * Any thread may call these functions. */
#ifndef API_PEER_LOST_KEYS_H
#define API_PEER_LOST_KEYS_H

#include "api/request.h"
#include "replication/key_exchange.h"

/* `stored` and `arriving` are copies of one region's keys. Describes in *ret the first multi-Region
 * keys that are missing from `arriving` because that region has lost a part of its history. Leaves
 * *ret empty if there are none. *ret borrows from `stored` and from the site's arena. */
MUSTCHECK enum errc lost_keys_describe(struct kms_site *site, const Redoubt__KeyCopies *stored,
                                       const Redoubt__KeyCopies *arriving,
                                       Redoubt__KeyExchange *ret);

/* Stores the keys with which the region `from` has answered, and tells the audit trail. */
MUSTCHECK enum errc lost_keys_restore(struct job *job, const struct service *service,
                                      struct arena *arena, const char *from,
                                      const Redoubt__KeyExchange *message, struct err *err);

#endif

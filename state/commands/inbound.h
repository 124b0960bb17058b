/* The judgement of one shipped item, for INBOUND_BATCH: what another region says of a secret whose
 * primary it is. Everything is idempotent: a higher (generation, revision) wins, the rest is a
 * no-op that reports what is here. replication/PROTOCOL.md. Raft thread. */
#ifndef STATE_COMMANDS_INBOUND_H
#define STATE_COMMANDS_INBOUND_H

#include "state/commands/command.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct inbound {
    struct txn *txn;
    const struct apply_context *context;
    const char *from; /* the region that ships */
    int64_t now_ms;
    Redoubt__Result *result; /* where rotations are told that have ended */
    size_t *kept_bytes;      /* of values that this batch has kept as overwritten so far */
};

/* An UPSERT, or a PART of one, whose key fields (account, name, suffix, generation) were checked;
 * `place` is its place in the batch. */
Redoubt__Verdict inbound_upsert(const struct inbound *in, const Redoubt__InboundItem *item,
                                size_t place);
/* The local secret has this suffix and is a replica of the sender's. */
bool secret_is_replica_of_item(const Redoubt__Secret *secret, const struct inbound *in,
                               const Redoubt__InboundItem *item);
/* Returns true if the sender takes the replica over from an earlier primary of a failover group. */
bool item_takes_over(const Redoubt__Secret *secret, const struct inbound *in,
                     const Redoubt__InboundItem *item);
/* The local secret has this suffix and was promoted from the sender's. */
bool secret_is_promoted_from_item(const Redoubt__Secret *secret, const struct inbound *in,
                                  const Redoubt__InboundItem *item);
/* A replica's key was chosen in this region, and its link asks for the same as it did then: the
 * region's choice holds. Pure. */
bool replica_keeps_own_key(const Redoubt__Secret *replica, const char *link_kms_key_id);
/* A replica from the region `from` takes the place of `local`, which is the same secret and has a
 * KMS key of its own, and the link names no key. From LEVEL_OF_OVERWRITTEN on the replica then
 * keeps that key. Pure. */
bool replica_inherits_key(const Redoubt__Secret *local, const char *from, const char *suffix,
                          const char *link_kms_key_id);

#endif

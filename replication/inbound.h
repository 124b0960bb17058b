/* The receiving side between regions: checks a batch, seals its values under this region's keys,
 * makes it one command, and words the answer.
 *
 * Called by the peer listener on an HTTP worker. The region of the peer's certificate may only
 * speak for secrets whose primary it is, and may only ask for what PROTOCOL.md says. */
#ifndef REPLICATION_INBOUND_H
#define REPLICATION_INBOUND_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "replication/page_order.h"
#include "storage/engine/engine.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct inbound_context {
    const char *region; /* own */
    struct engine *engine;
    struct keyring *keyring;
    const struct world *world;
    const char *peer_region; /* whom the answer goes to; NULL: nothing is said of the lives */
    bool keeps_names;        /* whatever the sender forces, a standalone secret here stays */
    bool is_trusted;         /* the sender shares the identities, and may be in failover groups */
    bool is_witness;         /* this region is a witness, and takes only sealed messages */
    bool is_from_witness;    /* the sender is a witness, which is never trusted */
    struct page_position *position; /* may be NULL; inbound_prepare sets it for a group's message */
    bool *wants_groups; /* may be NULL; inbound_prepare sets it, and inbound_answer reads it */
};

/* Make a proposal of a batch. *ret_prerequisite: the proposal only creates a key that is missing,
 * notes where the sender is, or merges records of access keys; propose it, then call again with the
 * same bytes. *ret owned by the caller. ERR_MALFORMED, ERR_ACCESS_DENIED (the certificate's region
 * is not the sender named), ERR_SEALED. */
MUSTCHECK enum errc inbound_prepare(const struct inbound_context *context, const char *peer_region,
                                    const uint8_t *data, size_t len, struct proposal **ret,
                                    bool *ret_prerequisite, struct err *err);
/* Creates the proposal that stores the addresses which a peer reports of its own nodes. They are
 * kept beside those that administrators have given. *ret is NULL if they are known or invalid. */
MUSTCHECK enum errc inbound_learn_addresses(const struct view *view, char *region, char *addresses,
                                            struct proposal **ret);
/* The answer to the sender, from the result of the batch's proposal. Appends. */
MUSTCHECK enum errc inbound_answer(const struct inbound_context *context,
                                   const Redoubt__Result *result, struct buf *out);

#endif

/* Verifies the messages that a witness sends to a full member, and seals the responses. Any thread
 * may call these functions. They return the errors of struct witness_seal. */
#ifndef REPLICATION_GROUPS_WITNESS_INBOUND_H
#define REPLICATION_GROUPS_WITNESS_INBOUND_H

#include "base/buf.h"
#include "crypto/keyring.h"
#include "replication/batch.pb-c.h"
#include "storage/view.h"

/* Appends the encoded WireBatch that a full member would have sent in place of `batch`. Returns
 * ERR_ACCESS_DENIED for anything but a failover group's message. */
MUSTCHECK enum errc witness_message_open(const struct view *view, struct keyring *keyring,
                                         const Redoubt__WireBatch *batch, struct buf *out);

/* Appends an encoded WireVerdicts that has only the sealed form of `report`. */
MUSTCHECK enum errc witness_response_seal(const struct view *view, struct keyring *keyring,
                                          const Redoubt__GroupReport *report, struct buf *out);

#endif

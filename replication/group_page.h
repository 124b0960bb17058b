/* Builds a failover group's message to another member from one view of the state. Values are
 * decrypted here, and leave only in the message's body. */
#ifndef REPLICATION_GROUP_PAGE_H
#define REPLICATION_GROUP_PAGE_H

#include "base/buf.h"
#include "crypto/keyring.h"
#include "storage/group_role.h"

#include <stdbool.h>
#include <stdint.h>

/* All pointers are borrowed during the call. */
struct group_message {
    const struct view *view;
    struct keyring *keyring;
    const char *region; /* this region */
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;
    const Redoubt__GroupPeer *to;
    uint64_t head;
    int64_t now_ms;     /* not later than the view */
    bool has_page;      /* otherwise the message is only a report */
    bool sends_pending; /* a last page also has the names that the member has asked for */
};

/* Appends the encoded WireBatch to `out`. */
MUSTCHECK enum errc group_message_write(const struct group_message *message, struct buf *out);

#endif

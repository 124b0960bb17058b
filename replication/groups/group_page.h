/* Builds a failover group's message to another member from one view of the state. Values are
 * decrypted here, and leave only in the message's body. */
#ifndef REPLICATION_GROUPS_GROUP_PAGE_H
#define REPLICATION_GROUPS_GROUP_PAGE_H

#include "base/buf.h"
#include "base/limits.h"
#include "crypto/keyring.h"
#include "net/test_holds.h"
#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stdint.h>

/* A TCP connection that is new, or has lost packets, carries about this much in one round trip. */
enum { GROUP_PAGE_FLIGHT_BYTES = 10 * 1024 };

/* All pointers are borrowed during the call. */
struct group_message {
    const struct view *view;
    struct keyring *keyring;
    const struct test_holds *holds; /* NULL except in a node of `redoubt dev --test` */
    const char *region;             /* this region */
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;
    const Redoubt__GroupPeer *to;
    uint64_t head;
    uint64_t after;     /* the page begins after this stamp */
    size_t share;       /* the item limit once a page has GROUP_PAGE_FLIGHT_BYTES, or 0 for none */
    int64_t now_ms;     /* not later than the view */
    bool is_to_witness; /* this region is a full member, and seals the message */
    bool has_page;      /* otherwise the message is only a report */
    bool sends_pending; /* a last page also has the names that the member has asked for */
};

/* An encoded item of a primary's page. It is the same for every member that has the secret's values
 * up to a stamp from `known_min` to `known_max`. */
struct group_sent_item {
    uint64_t stamp, known_min, known_max;
    size_t offset, len; /* in the body */
};

/* A message's body, and an index of its items in the order of their stamps. */
struct group_sent {
    struct buf *body;
    struct group_sent_item items[LIMIT_GROUP_PAGE_CHANGES];
    size_t n_items;
    uint64_t through; /* the page ends at this stamp */
};

/* The pages of the same epoch that are on their way to other members. Copying their items saves
 * reading and decrypting each secret once for every member. */
struct group_sources {
    const struct group_sent *pages[LIMIT_GROUP_MEMBERS];
    size_t n;
};

/* Appends the encoded WireBatch to sent->body, and fills the index, which must be empty. */
MUSTCHECK enum errc group_message_write(const struct group_message *message,
                                        const struct group_sources *sources,
                                        struct group_sent *sent);

#endif

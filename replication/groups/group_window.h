/* Tracks the messages of one failover group that are in flight to one member. It decides when
 * another message may leave, where its page begins, and which response is worth recording. It does
 * no I/O, and all times are monotonic milliseconds.
 *
 * Each message is a call of its own, so messages and responses can be lost or change their order.
 * The pages form a *chain*: each begins near the end of the one before it. A member ignores a page
 * that leaves a gap, and the chain then begins again at the member's cursor (go-back-N). A message
 * is *overtaken* when a later one has ended. Nothing waits for an overtaken message. */
#ifndef REPLICATION_GROUPS_GROUP_WINDOW_H
#define REPLICATION_GROUPS_GROUP_WINDOW_H

#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    /* So many pages leave for one region in a round trip. Together with a burst and a few
     * repeats they stay below LIMIT_PEER_CONNECTIONS. */
    GROUP_WINDOW_PAGES = 20,
    GROUP_WINDOW_BURST = 4, /* pages that may follow each other without that spacing */
    /* The limit on all calls leaves room for repeated messages, and for overtaken ones. */
    GROUP_WINDOW_CALLS = 48,
    GROUP_WINDOW_BYTES = 2 * 1024 * 1024, /* no message leaves while so much is in flight */
    /* A page repeats so many stamps of a small page before it, and so survives that page's loss. */
    GROUP_WINDOW_OVERLAP = 8,
    GROUP_WINDOW_SMALL_BYTES = 16 * 1024,
};

struct group_flight {
    uint64_t number; /* counts the messages of the window, from 1 */
    uint64_t sent_ms;
    uint64_t through; /* the end of its page, or 0 without a page */
    size_t bytes;
};

/* The parts of a member's report that only rise, in the order of their significance. */
struct group_progress {
    uint64_t life;
    Redoubt__GroupEpoch promised, epoch; /* `region` is NULL; the names are in the next members */
    char promised_region[LIMIT_REGION_NAME + 1], epoch_region[LIMIT_REGION_NAME + 1];
    uint64_t version, cursor, complete;
};

/* All zero is an empty window. */
struct group_window {
    struct group_flight flights[GROUP_WINDOW_CALLS]; /* in the order in which they were sent */
    size_t n;
    struct group_flight latest; /* the message that was sent last; it may have ended */
    uint64_t overtaken;         /* nothing waits for the messages up to this number */
    uint64_t chain;             /* the messages after this number belong to the chain */
    uint64_t through;           /* the chain ends at this stamp; 0 if it has no page yet */
    unsigned round_trip_ms;     /* smoothed; 0 before the first response */
    unsigned repeats;           /* since the last response */
    uint64_t repeated_ms;
    /* These members describe the response that was accepted last. */
    struct group_progress progress;
    uint64_t accepted; /* its message's number */
    uint64_t horizon;  /* the messages up to this number had left when it arrived */
};

/* Returns the number of messages in flight that are not overtaken. */
size_t group_window_awaited(const struct group_window *window);
size_t group_window_bytes(const struct group_window *window);
/* Returns false while the limit on calls or on bytes is reached. */
bool group_window_has_room(const struct group_window *window);

/* Returns the earliest time for the next page of the chain, or UINT64_MAX if it has to wait for a
 * response. `awaited` counts the messages of all groups to the region, and `groups` the groups that
 * have some. */
uint64_t group_window_next_ms(const struct group_window *window, size_t awaited, size_t groups);
/* Returns the stamp after which the next page begins. `cursor` is the member's recorded cursor.
 * With `has_backlog`, so many changes wait that the page has no overlap. */
uint64_t group_window_after(const struct group_window *window, uint64_t cursor, bool has_backlog);
/* Stops waiting for the messages in flight. The next page begins at the member's recorded cursor.
 */
void group_window_give_up(struct group_window *window);

/* Returns the time at which the awaited messages are presumed lost, or UINT64_MAX if there are
 * none. The wait doubles with each repeat. */
uint64_t group_window_overdue_ms(const struct group_window *window);
/* Restarts the chain for a repeat. Returns the repeat's peer_call.address. When the silence is too
 * long for a lost packet, the repeats try the region's nodes in turn. */
unsigned group_window_repeat(struct group_window *window, uint64_t now_ms);

/* Adds a message, and returns its number. The window must have room. */
uint64_t group_window_add(struct group_window *window, uint64_t now_ms, uint64_t through,
                          size_t bytes);
/* Ends a message with the member's report. Returns false if the report may be older than one that
 * was accepted before, and must not be recorded. */
bool group_window_answer(struct group_window *window, uint64_t number, uint64_t now_ms,
                         const Redoubt__GroupPeer *report);
/* Ends a message without a report, and gives up the later ones. Returns false if the message was
 * overtaken, so that its failure says nothing about the member's present state. */
bool group_window_fail(struct group_window *window, uint64_t number);

#endif

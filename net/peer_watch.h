/* Notices that the node to which a region's calls go has stopped answering, while another node of
 * that region answers. A paused node accepts connections, so its calls would otherwise wait for
 * their whole timeout. Everything runs on the peer client's thread. */
#ifndef NET_PEER_WATCH_H
#define NET_PEER_WATCH_H

#include "net/peer_transfer.h"

/* The watch of one region. All times are monotonic. */
struct watched_region {
    char name[LIMIT_REGION_NAME + 1];
    size_t suspect, n_addresses; /* an index into the region's addresses, and their number */
    uint64_t began_ms;           /* 0 if no address is suspected */
    uint64_t cleared_ms;         /* when the last suspicion ended */
    struct peer_call *probes[2]; /* the running probes of the suspect and of another address */
    size_t others_asked;
    bool has_alternative;
    size_t silent;            /* the last address that was given up */
    uint64_t silent_until_ms; /* new calls avoid that address until then */
};

/* The owner zeroes the struct, and sets `client`. */
struct peer_watch {
    struct peer_client *client;
    struct watched_region regions[LIMIT_PEERS];
    uint64_t due_ms;
};

/* Looks at the running transfers, and sends probes. Returns the time at which it wants to be called
 * again, or UINT64_MAX. Calls give_up(arg, transfer) for each transfer that waits for a node in
 * vain. That function may move the last transfer of `active` to the freed place. */
uint64_t peer_watch_run(struct peer_watch *watch, struct transfer *const *active, size_t n,
                        void (*give_up)(void *arg, struct transfer *transfer), void *arg);
/* Returns true if a transfer is about to begin with an address that was given up a moment ago. It
 * should then try that address last, even if peer_call.address names it. Pinned calls are exempt.
 */
bool peer_watch_avoids(struct peer_watch *watch, const struct transfer *transfer);
/* Notes that a transfer has got an answer. */
void peer_watch_note_answer(struct peer_watch *watch, const struct transfer *transfer);

#endif

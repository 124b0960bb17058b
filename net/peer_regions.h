/* The other regions of the deployment, as this node knows them: what its configuration lists,
 * overlaid by what the administrators of the region have said since, and by where the other regions
 * say that their nodes are, which is state (Peer records).
 *
 * The one place that says who is a peer, where, and whether anything is to be sent there:
 * listeners, clients' requests, the shipper and the peer client all ask here, so that a change
 * counts everywhere at once. Any thread; under a lock that is held for a few instructions. */
#ifndef NET_PEER_REGIONS_H
#define NET_PEER_REGIONS_H

#include "base/errc.h"
#include "base/limits.h"
#include "model/levels.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>

struct json_struct;
struct peer_regions;
struct removed_nodes;

/* This prefix marks a list of addresses as a witness's, in [peers] and in stored records. */
#define WITNESS_PREFIX       "witness@"

/* In [peers], this text and the peer's generation may follow the addresses. */
#define PEER_GENERATION_MARK "/generation="

/* Returns the addresses without WITNESS_PREFIX. */
const char *peer_addresses_bare(const char *addresses);
static inline bool peer_addresses_are_of_witness(const char *addresses) {
    return peer_addresses_bare(addresses) != addresses;
}

/* A line of the configuration. */
struct peer {
    const char *region;
    const char *address; /* "host:port", "[v6]:port"; several, separated by commas: nodes of the
                            region, tried in turn until one takes the connection */
    uint64_t generation;
};

/* When this node last heard a peer, by the probes of api/status/link_probes.h. All times are
 * monotonic, and 0 means never. */
struct peer_probes {
    uint64_t sent_ms; /* the start of the latest probe */
    bool is_running;
    uint64_t result_sent_ms, result_ms; /* the start and the end of the last completed probe */
    unsigned failures;                  /* in a row */
    bool is_refused;
    bool was_refused; /* by the peer's latest answer, however long it has been silent since */
    char error[256];
};

/* The numbers of things that the loss of a region would take away (api/status/at_risk.h). */
struct region_risks {
    bool is_there; /* false if the region has not reported them */
    uint64_t secrets, replicated, keys;
};

extern const struct json_struct region_risks_json;

/* A peer's latest probe of this region. */
struct peer_arrival {
    uint64_t at_ms; /* monotonic; 0 if no probe has arrived */
    bool is_retry;
    struct region_risks risks;
};

/* All that is known of one region. */
struct peer_region {
    char name[LIMIT_REGION_NAME + 1];
    char *configured; /* its addresses in the configuration; NULL: it is not there */
    char *added;      /* those that an administrator gave, which count before them; NULL: none */
    char *learned;    /* where the region itself says that its nodes are; NULL: it has not said */
    char *all;        /* those that are called: given ones, then learned ones; NULL: none */
    bool is_paused;
    bool is_removed;
    bool is_witness;         /* `all` has no WITNESS_PREFIX */
    bool is_isolated;        /* it has no part in this region's identities */
    uint64_t removals;       /* how often an administrator has removed it */
    unsigned level;          /* as the region said last; 0: not known */
    uint64_t quiet_until_ms; /* see peer_regions_may_wait_for(); 0: the region answers */
    struct peer_probes probes;
    struct peer_arrival arrival;
    uint32_t position;    /* see peer_regions_position() */
    uint64_t position_ms; /* when it was reported */
    bool is_invited;
    /* Only this generation of the site is called, and served (crypto/tls/tls.h). */
    uint64_t generation, configured_generation;
    struct removed_nodes *removed_nodes; /* NULL if the region has removed none */
    size_t current;                      /* place of the address that took the last connection */
};

/* Copies. ERR_INVALID_PARAMETER: a region that is given twice, or an address that is none;
 * ERR_LIMIT_EXCEEDED. Returns owned. */
MUSTCHECK enum errc peer_regions_new(const struct peer *configured, size_t n,
                                     struct peer_regions **ret, struct err *err);
/* Takes NULL too. */
void peer_regions_free(struct peer_regions *regions);
/* One thread at a time: what the state says counts from now on. On a failure nothing changes. */
MUSTCHECK enum errc peer_regions_read(struct peer_regions *regions, const struct view *view);

/* `name` is a peer: it may ask here, and be called. NULL knows nobody. */
bool peer_regions_know(struct peer_regions *regions, const char *name);
/* A witness is no peer, so that it gets no replica, request or identity by default. Only the code
 * of failover groups and of the status asks for witnesses. NULL knows nobody. */
bool peer_regions_have_witness(struct peer_regions *regions, const char *name);
/* Returns true for a peer or a witness. */
bool peer_regions_can_call(struct peer_regions *regions, const char *name);
/* It is a peer, and AWS's service. NULL knows nobody. */
bool peer_regions_have_cloud(struct peer_regions *regions, const char *name);
/* The region may neither read nor change our identities, nor become their home. */
bool peer_regions_is_isolated(struct peer_regions *regions, const char *name);
/* Returns true for a peer that runs Redoubt and is not isolated. If this region shares its
 * identities, it shares them with these peers. */
bool peer_regions_trust(struct peer_regions *regions, const char *name);
/* Returns 0 for an unknown region. A removed peer keeps its generation. */
uint64_t peer_regions_generation(struct peer_regions *regions, const char *name);
/* Returns true if the peer has reported that it has removed this node. With a `node` of 0, returns
 * true if it has removed any. NULL knows nobody. */
bool peer_regions_have_removed(struct peer_regions *regions, const char *name, uint64_t node);
/* Nothing is to be shipped there for now. */
bool peer_regions_is_paused(struct peer_regions *regions, const char *name);
/* Another one whenever anything has changed. */
unsigned peer_regions_version(struct peer_regions *regions);
/* How many are peers or witnesses; at most LIMIT_PEERS. */
size_t peer_regions_count(struct peer_regions *regions);
/* Pure. */
bool peer_region_is_peer(const struct peer_region *region);
bool peer_region_is_trusted(const struct peer_region *region);
bool peer_region_is_witness(const struct peer_region *region);
bool peer_region_can_be_called(const struct peer_region *region);
/* It is AWS's service (cloud_address.h), and no node of ours. Pure. */
bool peer_region_is_cloud(const struct peer_region *region);
/* All of them, removed ones too, the configuration's first. Under the lock: `each` borrows, and
 * asks nothing here. */
void peer_regions_each(struct peer_regions *regions,
                       void (*each)(void *arg, const struct peer_region *region), void *arg);

/* The home of the directory notes which level another region is at. What that one is not told of
 * must not come to be. */
void peer_regions_note_level(struct peer_regions *regions, const char *name, unsigned level);
/* A peer that is known to be at a lower level, and at which one; false: there is none. NULL knows
 * nobody. */
MUSTCHECK bool peer_regions_find_below(struct peer_regions *regions, unsigned level,
                                       char ret_name[LIMIT_REGION_NAME + 1], unsigned *ret_level);

/* These two functions are a circuit breaker for requests that can do without the region's answer.
 * After a timeout, the caller notes a monotonic time until which nobody waits for the region, and
 * after any other outcome it notes 0. When that time has passed, one caller gets true, and the time
 * is extended by `quiet_ms`. */
void peer_regions_note_quiet(struct peer_regions *regions, const char *name, uint64_t until_ms);
bool peer_regions_may_wait_for(struct peer_regions *regions, const char *name, uint64_t now_ms,
                               unsigned quiet_ms);

/* Both functions ignore a region that is not in the table. */
void peer_regions_note_probes(struct peer_regions *regions, const char *name,
                              const struct peer_probes *probes);
void peer_regions_note_arrival(struct peer_regions *regions, const char *name,
                               const struct peer_arrival *arrival);

/* A region that shares a failover group reports a *position* in its answers to the detector's
 * probes. The position changes with the region's state, so a poll of an unchanged position would
 * bring the same answer again. Returns 0 unless the region has reported one within the last second.
 */
uint32_t peer_regions_position(struct peer_regions *regions, const char *name, uint64_t now_ms);
void peer_regions_note_position(struct peer_regions *regions, const char *name, uint32_t position,
                                uint64_t now_ms);

/* The first peer behind `after` in order of names ("": of all); "" when there is none. */
void peer_regions_next(struct peer_regions *regions, const char *after,
                       char out[LIMIT_REGION_NAME + 1]);

/* The position of a call among the addresses. Only `wanted` may be set before the first try. */
struct peer_turn {
    size_t first, tried, n;
    bool is_witness;
    uint64_t generation;
    size_t wanted; /* see peer_call.address */
};
/* The next address to try, beginning with the one that took the last connection. False: it is no
 * peer (any more), or each was tried. */
MUSTCHECK bool peer_regions_address(struct peer_regions *regions, const char *name,
                                    struct peer_turn *turn, char out[LIMIT_ADDRESS + 1]);
/* The last one of `turn` took a connection: the next call begins there. */
void peer_regions_prefer(struct peer_regions *regions, const char *name,
                         const struct peer_turn *turn);

/* One or more addresses, separated by commas. ERR_INVALID_PARAMETER, ERR_LIMIT_EXCEEDED. `region`
 * is for the message. */
MUSTCHECK enum errc peer_addresses_check(const char *region, const char *addresses,
                                         struct err *err);

#endif

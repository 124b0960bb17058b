/* What is done on purpose to the network between this node and other regions, or nodes of its own,
 * for `redoubt dev`: a link is cut, slow or lossy, each direction for itself.
 *
 * A table only. The peer client (peer_client.h) acts by it: what travels is a call's request one
 * way and its answer the other; and the node (node_links.c) for what it sends to its group. A node
 * has such a table only where its configuration allows it, and nothing but the administrator's
 * listener writes to it. Any thread. */
#ifndef NET_LINK_FAULTS_H
#define NET_LINK_FAULTS_H

#include "base/errc.h"
#include "base/limits.h"
#include "base/world.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    LINK_DELAY_MS_MAX = 10 * 1000, /* what is slower is past most calls' time */
    LINK_LOSS_MAX = 1000,          /* per mille: all */
    /* A single message that is lost costs its connection, and that is noticed after so long. In a
       cut link a call waits its whole time, or for a connection that does not come. */
    LINK_LOSS_NOTICED_MS = 2000,
    /* After a start nothing leaves before the first table is there, or else a
       node would talk through a cut link for a moment; so long at most. */
    LINK_FIRST_TABLE_MS = 5000,
};

/* One direction. All zero: healthy. */
struct link_fault {
    bool is_cut;
    unsigned delay_ms;
    unsigned loss; /* per mille */
};

struct link {
    char region[LIMIT_REGION_NAME + 1]; /* the other end; "": a node of our own */
    uint64_t node;                      /* then this one; else 0 */
    struct link_fault to;               /* what is sent there from here */
    struct link_fault from;             /* what comes from there */
};

struct link_faults;

/* Returns owned; NULL without memory. Borrows the world. */
struct link_faults *link_faults_new(const struct world *world);
/* Takes NULL too. */
void link_faults_free(struct link_faults *faults);
/* In place of all that was; in force for everything that leaves or arrives from now on.
 * ERR_INVALID_PARAMETER: more than LIMIT_PEERS, one without an end or with two, an end
 * twice, or a number above
 * its bound; then nothing changed. */
MUSTCHECK enum errc link_faults_set(struct link_faults *faults, const struct link *links, size_t n,
                                    struct err *err);
/* The link to a node of the own region or, with 0, to a region; healthy where the table has none.
 * `faults` may be NULL: there are none. */
struct link link_faults_find(struct link_faults *faults, const char *region, uint64_t node);
/* How long to wait for the first table still; 0: it is there, or nobody gives one. Takes NULL. */
unsigned link_faults_wait_ms(const struct link_faults *faults);
/* Another number after every link_faults_set. Takes NULL. */
unsigned link_faults_version(const struct link_faults *faults);
/* One message meets this: is it lost? Takes NULL for `faults` and a healthy link. */
bool link_faults_lose(const struct link_faults *faults, const struct link_fault *fault);
/* Some messages that meet this are lost. */
bool link_fault_is_lossy(const struct link_fault *fault);

#endif

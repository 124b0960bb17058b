/* The memory that `redoubt dev --test` shares with its nodes.
 *
 * The dev process creates the memory, and each node inherits its descriptor. A change therefore
 * reaches all nodes at once, including those that are paused or start later. `redoubt server` never
 * maps this memory, so no setting can give a production node a moved clock or held replication.
 * Any thread may use the members, which are atomic. */
#ifndef NET_TEST_CONTROLS_H
#define NET_TEST_CONTROLS_H

#include "base/errc.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "net/test_holds.h"

#include <stdatomic.h>
#include <stdint.h>

enum { TEST_CONTROLS_FD = 3 }; /* a node finds the memory under this descriptor */

/* All members start at zero, which means that nothing is changed. */
struct test_controls {
    _Atomic int64_t clock_offset_ms; /* how far the nodes' calendar is ahead of real time */
    /* True while all nodes start together. Each then opens only one connection to another, because
     * the handshakes of parallel calls would take a third of a reset's time. */
    atomic_bool is_starting;
    /* Counts the rounds that the nodes have finished (jobs/due_work.h). Watching this counter is
     * much cheaper than querying the nodes repeatedly. */
    _Atomic unsigned n_due_rounds;
    /* Counts the deleted KMS keys. A primary key learns that a replica key is gone only by asking.
     */
    _Atomic int64_t n_deleted_keys;
    atomic_bool takes_any_key; /* --any-key */
    struct test_holds holds;
};

#define TEST_ACCESS_KEY      "test"

/* In a node of `redoubt dev --test`, a KMS key with this description and an alias gets its id and
 * its material from that alias. Its ciphertexts therefore outlive a reset. */
#define TEST_KEY_DESCRIPTION "Created by --seed for "

struct test_key {
    char id[UUID_TEXT];
    uint8_t material[DIGEST_SIZE];
};

struct test_key test_key_of(const char *region, const char *alias);

/* Creates the memory in the dev process. The mapping and *ret_fd last until the process ends. */
MUSTCHECK enum errc test_controls_create(struct test_controls **ret, int *ret_fd, struct err *err);
/* Maps the memory in a node, and closes TEST_CONTROLS_FD. Fails unless the node has inherited a
 * descriptor from test_controls_create. */
MUSTCHECK enum errc test_controls_inherit(struct test_controls **ret, struct err *err);

#endif

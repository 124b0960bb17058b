/* The node and the peer client that shipper_turns.c and shipper_pace.c play: everything that the
 * shipper is linked against there, and what became of it. */
#ifndef TESTS_UNIT_REPLICATION_SHIPPER_FAKES_H
#define TESTS_UNIT_REPLICATION_SHIPPER_FAKES_H

#include "net/peer_client.h"
#include "replication/shipper.h"
#include "tests/unit/replication/comparing.h"
#include "tests/unit/support/peer_names.h"
#include "tests/unit/support/proposals_fake.h"

enum { CALLS_MAX = 64 };

enum node_mode {
    NODE_APPLIES,
    NODE_FORGETS, /* takes the proposal, and its outcome stays unknown */
    NODE_REFUSES,
    NODE_TAKES_TIME, /* applies and answers when the test says */
};

static struct {
    struct region east;
    struct region west;
    struct shipper *shipper;
    void (*tick)(void *arg, unsigned *ret_wait_ms);
    void *tick_arg;
    uint64_t now_ms;
    enum node_mode mode;
    unsigned commit_ms; /* the clock goes on so far with each proposal */
    struct proposal *late;
    bool is_leader;
    bool is_woken;
    bool is_paused, is_removed;         /* the region */
    struct peer_call *calls[CALLS_MAX]; /* under way */
    size_t n_calls;
    size_t n_called; /* ever */
    bool asks;       /* the group has other nodes */
    struct ticket *ticket;
    uint64_t compare_interval_ms;
    size_t n_compared; /* of these calls, questions of a comparison */
} fake;

/* ---- What the shipper is linked against here ---- */

struct node {
    int unused;
};
static struct node the_node;
static struct node *the_node_ptr = &the_node;

enum errc node_propose(struct node *node, struct proposal *proposal) {
    if (fake.mode == NODE_REFUSES) {
        return ERR_UNAVAILABLE;
    }
    if (fake.mode == NODE_TAKES_TIME) {
        assert_null(fake.late);
        fake.late = proposal;
        return OK;
    }
    fake.now_ms += fake.commit_ms;
    if (fake.mode == NODE_FORGETS) {
        proposal->code = ERR_OUTCOME_UNKNOWN;
    } else {
        proposal->result =
            machine_apply_bytes(&fake.east.m, proposal->command.data, proposal->command.len);
    }
    proposal->done_cb(proposal);
    return OK;
}

bool node_is_leader(const struct node *node) {
    return fake.is_leader;
}

bool node_is_current_leader(const struct node *node) {
    return fake.is_leader;
}

void node_status(const struct node *node, struct node_status *ret) {
    ret->n_members = 0;
}

/* The only voter, unless it is asked to ask. */
enum errc node_read_barrier(const struct node *node) {
    return fake.asks ? ERR_UNAVAILABLE : OK;
}

enum errc node_ask(struct node *node, struct ticket *ticket) {
    assert_null(fake.ticket);
    fake.ticket = ticket;
    return OK;
}

void peer_client_set_ticker(struct peer_client *client,
                            void (*tick)(void *arg, unsigned *ret_wait_ms), void *arg) {
    fake.tick = tick;
    fake.tick_arg = arg;
}

bool peer_client_knows(const struct peer_client *client, const char *region) {
    return strcmp(region, WEST) == 0 && !fake.is_removed;
}

bool peer_client_is_paused(const struct peer_client *client, const char *region) {
    return fake.is_paused;
}

enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_false(call->send_once); /* a kept connection may break under it */
    assert_true(fake.n_calls < CALLS_MAX);
    fake.calls[fake.n_calls++] = call;
    fake.n_called++;
    fake.n_compared += strcmp(call->path, COMPARE_PATH) == 0 ? 1 : 0;
    return OK;
}

void peer_client_wake(struct peer_client *client) {
    fake.is_woken = true;
}

static int64_t fake_wall_ms(void *ctx) {
    return KIT_NOW + (int64_t)fake.now_ms;
}

static uint64_t fake_mono_ms(void *ctx) {
    return fake.now_ms;
}

static void fake_random(void *ctx, void *out, size_t len) {
    memset(out, 7, len);
}

static const struct world fake_world = {
    .wall_ms = fake_wall_ms, .mono_ms = fake_mono_ms, .random = fake_random};

#endif

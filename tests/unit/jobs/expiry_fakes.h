/* The node, the clocks and the audit trail that the test of the jobs plays. For one program only:
 * it defines functions. */
#ifndef TESTS_UNIT_JOBS_EXPIRY_FAKES_H
#define TESTS_UNIT_JOBS_EXPIRY_FAKES_H

#include "tests/unit/state/commands/commands.h"
#include "tests/unit/support/proposals_fake.h"

#include "jobs/expiry.h"

#include <stdatomic.h>

enum { HELD_MAX = LIMIT_JOBS_BATCH };

enum node_mode {
    NODE_APPLIES,
    NODE_FORGETS, /* takes the proposal, and its outcome stays unknown */
    NODE_REFUSES,
    NODE_HAS_CHANGED, /* since the look: identities have another home now */
    NODE_HOLDS,       /* until the test lets go */
};

static struct {
    struct machine m;
    struct quotas quotas;
    struct keyring *keyring;
    struct expiry_options options;
    _Atomic int64_t region_ms;
    bool is_timeless; /* no majority tells the time */
    int64_t wall_ms;  /* this node's, which does not matter */
    uint64_t mono_ms;
    enum node_mode mode;
    atomic_bool is_leader;
    atomic_uint looks;
    atomic_uint proposed;
    struct proposal *held[HELD_MAX];
    atomic_uint n_held;
    char told[4096]; /* to the audit trail, and not yet looked at */
} fake;

/* ---- What the jobs are linked against here ---- */

struct node {
    int unused;
};
static struct node the_node;

enum errc node_propose(struct node *node, struct proposal *proposal) {
    if (fake.mode == NODE_REFUSES) {
        return ERR_BUSY;
    }
    atomic_fetch_add(&fake.proposed, 1);
    if (fake.mode == NODE_HOLDS) {
        assert_true(fake.n_held < HELD_MAX);
        fake.held[fake.n_held] = proposal;
        atomic_fetch_add(&fake.n_held, 1);
        return OK;
    }
    if (fake.mode == NODE_FORGETS) {
        proposal->code = ERR_OUTCOME_UNKNOWN;
    } else if (fake.mode == NODE_HAS_CHANGED) {
        proposal->result = calloc(1, sizeof(*proposal->result));
        assert_non_null(proposal->result);
        redoubt__result__init(proposal->result);
        proposal->result->code = ERR_UNAVAILABLE;
    } else {
        proposal->result =
            machine_apply_bytes(&fake.m, proposal->command.data, proposal->command.len);
    }
    proposal->done_cb(proposal);
    return OK;
}

bool trail_is_working(const struct trail *trail) {
    return true;
}

void trail_tell(struct trail *trail, struct buf *events) {
    size_t len = strlen(fake.told);

    assert_false(events->failed);
    (void)snprintf(fake.told + len, sizeof(fake.told) - len, "%.*s", (int)events->len,
                   (const char *)events->data);
    buf_fini(events);
}

/* The region's time; what comes of a clock that jumps is region_clock.c's. */
bool region_clock_ask(struct region_clock *clock, int64_t *ret_ms) {
    fake.looks++;
    *ret_ms = fake.region_ms;
    return !fake.is_timeless;
}

void region_clock_allow_removals(struct region_clock *clock, bool is_believed) {
}

bool node_is_current_leader(const struct node *node) {
    return fake.is_leader;
}

bool node_is_leader(const struct node *node) {
    return atomic_load(&fake.is_leader);
}

static int64_t fake_wall_ms(void *ctx) {
    return fake.wall_ms;
}

static uint64_t fake_mono_ms(void *ctx) {
    return fake.mono_ms;
}

static void fake_random(void *ctx, void *out, size_t len) {
    memset(out, 7, len);
}

static const struct world fake_world = {
    .wall_ms = fake_wall_ms, .mono_ms = fake_mono_ms, .random = fake_random};

#endif

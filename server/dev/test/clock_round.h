/* Makes the leaders of all running regions do the work that is due at the present time of the test
 * clock, and waits for them (jobs/due_work.h). These are steps of a control call. */
#ifndef SERVER_DEV_TEST_CLOCK_ROUND_H
#define SERVER_DEV_TEST_CLOCK_ROUND_H

#include "server/dev/test/control.h"

enum { CLOCK_COUNTS = 5 };

struct round_region {
    size_t node; /* the index of the node to ask next */
    bool is_done;
    const char *skipped; /* why the region takes no part, or NULL */
};

/* The totals that a node has reported last. */
struct round_totals {
    pid_t pid; /* 0 before the first response */
    int64_t counts[CLOCK_COUNTS];
    int64_t key_changes;
};

/* A zeroed struct serves all rounds of one call, and must be the first member of call->work. */
struct clock_round {
    uint64_t deadline_ms; /* set by the caller */
    int64_t target_ms;    /* the clock's offset at the end of the call; set by the caller */
    int64_t next_due_ms;  /* after a round, the earliest time with more work; INT64_MAX if none */

    /* The remaining members are private to clock_round.c. */
    control_step_fn *then;
    int64_t number;
    size_t at; /* the index of the region that is being asked */
    bool has_changed_keys;
    unsigned n_finished; /* the shared n_due_rounds before the regions were last asked */
    uint64_t asked_ms;
    char pending[ERR_MESSAGE_MAX];
    int64_t counts[CLOCK_COUNTS];
    struct round_region regions[DEV_REGIONS_MAX];
    struct round_totals totals[DEV_REGIONS_MAX * DEV_NODES_MAX];
};

/* Runs a round, and continues with `then`. At the deadline it fails with ERR_OUTCOME_UNKNOWN. */
enum errc clock_round_run(struct control_call *call, control_step_fn *then);
/* Adds the counts of all rounds, and the regions that the last round has skipped, to the answer. */
void clock_round_report(const struct control_call *call);

#endif

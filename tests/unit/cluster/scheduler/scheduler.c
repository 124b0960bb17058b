/* The scheduler with real threads: which jobs run when, and how signals reach them. */
#include "cluster/scheduler/scheduler.h"

#include "storage/open.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { HOUR_MS = 3600 * 1000, WAIT_MS = 20000 };

#define WAIT_UNTIL(condition)                                                                      \
    for (int waited = 0; !(condition); waited++) {                                                 \
        assert_true(waited < WAIT_MS);                                                             \
        (void)poll(NULL, 0, 1);                                                                    \
    }

/* Counts what the threads of one job have done. */
struct seen {
    atomic_int running, starts, woken, hurried, west_woken;
    atomic_bool has_work; /* keeps the job from catching up */
};

static struct scheduler *scheduler;
static struct job_host host;
static struct seen seen[JOB_KINDS];
static atomic_bool leads;

bool node_is_leader(const struct node *node) {
    return leads;
}

bool node_is_current_leader(const struct node *node) {
    return leads;
}

enum errc node_propose(struct node *node, struct proposal *proposal) {
    return ERR_BUSY;
}

/* The job COPIES only pauses, and all others sleep. */
static void run(struct job *job, void *arg) {
    struct seen *own = arg;
    enum job_wakeup wakeup;

    own->starts++;
    own->running++;
    while ((wakeup = (own == &seen[JOB_COPIES] ? job_pause : job_sleep)(job, HOUR_MS))) {
        if (!own->has_work) {
            job_caught_up(job);
        }
        own->west_woken += strcmp(job_peer(job), "us-west-2") == 0;
        own->woken += wakeup == JOB_WOKEN;
        own->hurried += wakeup == JOB_HURRIED;
    }
    own->running--;
}

static void set_leader(bool is_leader) {
    leads = is_leader;
    scheduler_review(scheduler);
}

static int setup(void **state) {
    static const struct peer peers[] = {{"us-west-2", "127.0.0.1:1", 0},
                                        {"eu-west-1", "127.0.0.1:2", 0},
                                        {"ap-south-1", "aws:", 0}};
    struct job_binding bindings[JOB_KINDS];
    struct err err;

    memset(seen, 0, sizeof(seen));
    leads = false;
    host = (struct job_host){.world = world_system(),
                             .keyring = keyring_new_sealed("us-east-1", world_system()),
                             .shares_identities = true};
    assert_int_equal(peer_regions_new(peers, ARRAY_LEN(peers), &host.regions, &err), OK);
    assert_int_equal(engine_open(&(struct engine_options){.path = "/jobs", .in_memory = true},
                                 &host.engine, &err),
                     OK);
    for (size_t i = 0; i < JOB_KINDS; i++) {
        bindings[i] = (struct job_binding){run, &seen[i]};
    }
    scheduler = scheduler_new();
    scheduler_wake(scheduler, JOB_EXPIRY, NULL); /* a signal before the start is harmless */
    scheduler_start(scheduler, &host, bindings);
    return 0;
}

static int teardown(void **state) {
    scheduler_free(scheduler);
    for (size_t i = 0; i < JOB_KINDS; i++) {
        assert_int_equal(seen[i].running, 0);
    }
    engine_close(host.engine);
    peer_regions_free(host.regions);
    keyring_free(host.keyring);
    return 0;
}

static void test_jobs_follow_their_conditions(void **state) {
    WAIT_UNTIL(seen[JOB_SAMPLES].running == 1);
    assert_int_equal(seen[JOB_CENSUS].starts, 0);
    for (int term = 1; term <= 3; term++) {
        set_leader(true);
        WAIT_UNTIL(seen[JOB_CENSUS].running == 1 && seen[JOB_LINK_PROBES].running == 2);
        set_leader(false);
        WAIT_UNTIL(seen[JOB_CENSUS].running == 0 && seen[JOB_LINK_PROBES].running == 0);
        assert_int_equal(seen[JOB_LINK_PROBES].starts, 2 * term); /* AWS is not probed */
    }
    assert_int_equal(seen[JOB_SAMPLES].starts, 1);
    assert_int_equal(seen[JOB_WATERMARKS].starts, 0);    /* the node is sealed */
    assert_int_equal(seen[JOB_PEER_KEY_USES].starts, 0); /* the region's level is too low */
}

static void test_a_wake_reaches_one_peer_and_ends_no_pause(void **state) {
    set_leader(true);
    WAIT_UNTIL(seen[JOB_LINK_PROBES].running == 2 && seen[JOB_COPIES].running == 1);
    scheduler_wake(scheduler, JOB_COPIES, NULL);
    scheduler_wake(scheduler, JOB_LINK_PROBES, "us-west-2");
    (void)scheduler_hurry(scheduler, JOB_COPIES);
    WAIT_UNTIL(seen[JOB_LINK_PROBES].woken == 1 && seen[JOB_COPIES].hurried == 1);
    scheduler_join(scheduler);
    assert_int_equal(seen[JOB_LINK_PROBES].woken, 1);
    assert_int_equal(seen[JOB_LINK_PROBES].west_woken, 1);
    assert_int_equal(seen[JOB_COPIES].woken, 0);
}

static void test_a_ticket_waits_until_the_job_has_caught_up(void **state) {
    assert_true(
        scheduler_has_served(scheduler, JOB_CENSUS, scheduler_hurry(scheduler, JOB_CENSUS)));
    set_leader(true);
    WAIT_UNTIL(seen[JOB_CENSUS].running == 1);
    seen[JOB_CENSUS].has_work = true;
    const uint64_t ticket = scheduler_hurry(scheduler, JOB_CENSUS);

    WAIT_UNTIL(seen[JOB_CENSUS].hurried == 1);
    assert_false(scheduler_has_served(scheduler, JOB_CENSUS, ticket));
    seen[JOB_CENSUS].has_work = false;
    scheduler_wake(scheduler, JOB_CENSUS, NULL);
    WAIT_UNTIL(scheduler_has_served(scheduler, JOB_CENSUS, ticket));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_jobs_follow_their_conditions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wake_reaches_one_peer_and_ends_no_pause, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_ticket_waits_until_the_job_has_caught_up, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

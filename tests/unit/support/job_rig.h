/* Runs jobs on the test's own clock. The program must be in WITH_FIBERS of tests/CMakeLists.txt. */
#ifndef TESTS_UNIT_SUPPORT_JOB_RIG_H
#define TESTS_UNIT_SUPPORT_JOB_RIG_H

#include "cluster/scheduler/scheduler.h"
#include "tests/sim_kit/fibers.h"

static struct {
    struct fibers threads;
    struct scheduler *scheduler;
    struct job_host host;
    struct job_binding bindings[JOB_KINDS];
} rig;

/* Starts the jobs of rig.bindings, on rig.scheduler if the test has created one. */
static inline void rig_start(struct job_host host) {
    rig.host = host;
    rig.scheduler = rig.scheduler != NULL ? rig.scheduler : scheduler_new();
    CHECK(rig.scheduler != NULL);
    fibers_choose(&rig.threads);
    scheduler_start(rig.scheduler, &rig.host, rig.bindings);
}

/* Lets the jobs do all that is due. Returns the time until the first of them wakes up. */
static inline uint64_t rig_run(void) {
    scheduler_review(rig.scheduler);
    return fibers_run(&rig.threads, world_mono_ms(rig.host.world));
}

static inline void rig_stop(void) {
    scheduler_free(rig.scheduler);
    rig.scheduler = NULL;
}

#endif

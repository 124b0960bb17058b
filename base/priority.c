#include "base/priority.h"

#include <sched.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The constants of linux/ioprio.h, which some systems lack. */
enum { WHO_PROCESS = 1, CLASS_BEST_EFFORT = 2, CLASS_SHIFT = 13, LOWEST = 7 };

enum { NICE = 10, SLICE_NS = 10 * 1000 * 1000 };

/* The argument of sched_setattr(2), which glibc declares only from version 2.41 on. */
struct scheduling {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime_ns, deadline_ns, period_ns;
};

/* A nice value alone lowers the thread's share, but a request can still wait for the rest of the
 * thread's time slice. A SCHED_BATCH thread preempts nobody when it wakes. From Linux 6.12 on, its
 * long slice also lets threads with the ordinary slice preempt it. SCHED_IDLE would do both, but
 * would leave the thread almost no time on a busy machine. */
void priority_lower(void) {
    const struct scheduling batch = {
        .size = sizeof(batch), .policy = SCHED_BATCH, .nice = NICE, .runtime_ns = SLICE_NS};

    /* All calls affect only the calling thread. A sandbox may allow the first but not the second.
     */
    (void)setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), NICE);
    (void)syscall(SYS_sched_setattr, 0, &batch, 0);
    (void)syscall(SYS_ioprio_set, WHO_PROCESS, 0, CLASS_BEST_EFFORT << CLASS_SHIFT | LOWEST);
}

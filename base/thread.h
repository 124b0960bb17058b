/* Background threads, and the one object on which they wait. The simulations replace this module
 * with threads that take turns on virtual time (tests/sim_kit/fibers.h). */
#ifndef BASE_THREAD_H
#define BASE_THREAD_H

#include "base/check.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define BELL_FOREVER UINT64_MAX

/* Both structs are public only so that they can be embedded. They must not move while in use. */
struct thread {
    pthread_t id;
    void (*run)(void *arg);
    void *arg;
};

/* A counting semaphore whose timeout follows the monotonic clock. */
struct bell {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    uint64_t n_rings;
};

/* Returns false if the system refuses another thread. Tools such as `top` show `name`. */
MUSTCHECK bool thread_start(struct thread *thread, const char *name, void (*run)(void *arg),
                            void *arg);
void thread_join(struct thread *thread);

void bell_init(struct bell *bell);
/* A waiter may call this as soon as it has consumed the last ring. */
void bell_fini(struct bell *bell);
/* Ends one present or future wait. Any thread may call it, and it does not block. */
void bell_ring(struct bell *bell);
/* Consumes one ring. Returns false if none has arrived within `timeout_ms`. */
bool bell_wait(struct bell *bell, uint64_t timeout_ms);

#endif

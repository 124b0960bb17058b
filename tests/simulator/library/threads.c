/* Threads, and the objects on which they wait for each other. A lock is taken with the real "try"
 * function, so that its type keeps its meaning. Condition variables are simulated entirely. */
#include "library.h"

#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

/* ---- starting and ending ---- */

struct start {
    struct thread *thread;
    void *(*function)(void *);
    void *argument;
};

static pthread_t handles[THREADS_MAX]; /* for this process's threads that have not ended */
static pthread_key_t end_key;

/* The destructors of other keys may take locks, so the thread keeps its turn until the last round
 * of destructors. The value counts the rounds. */
static void end_thread(void *round) {
    pthread_t *handle = &handles[self - sim->threads];

    if ((uintptr_t)round < PTHREAD_DESTRUCTOR_ITERATIONS) {
        (void)pthread_setspecific(end_key, (char *)round + 1);
        return;
    }
    *handle = 0;
    (void)threads_wake(self->process, handle);
    self->state = THREAD_FREE;
    self = NULL;
    turn_pass();
}

__attribute__((constructor)) static void create_end_key(void) {
    (void)pthread_key_create(&end_key, end_thread);
}

static void *run_thread(void *argument) {
    const struct start start = *(struct start *)argument;

    take_turn(start.thread);
    free(argument);
    (void)pthread_setspecific(end_key, (void *)1);
    return start.function(start.argument);
}

EXPORT int pthread_create(pthread_t *restrict ret, const pthread_attr_t *restrict attributes,
                          void *(*function)(void *), void *restrict argument) {
    struct start *start = malloc(sizeof(*start));

    if (start == NULL || self == NULL) {
        die("cannot simulate a new thread");
    }
    *start = (struct start){thread_add(self->process), function, argument};
    if (REAL(pthread_create)(ret, attributes, run_thread, start) != 0) {
        die("cannot start a thread");
    }
    handles[start->thread - sim->threads] = *ret;
    return 0;
}

EXPORT int pthread_join(pthread_t thread, void **ret) {
    for (const pthread_t *handle = handles; handle < handles + THREADS_MAX; handle++) {
        while (*handle == thread) {
            (void)wait_for(handle, NEVER);
        }
    }
    return REAL(pthread_join)(thread, ret);
}

/* ---- locks ---- */

static unsigned n_lock_waiters; /* this count keeps the usual unlock cheap */

static void wait_for_lock(const void *lock) {
    n_lock_waiters++;
    (void)wait_for(lock, NEVER);
    n_lock_waiters--;
}

static int unlocked(const void *lock, int result) {
    if (n_lock_waiters > 0 && self != NULL) {
        (void)threads_wake(self->process, lock);
    }
    return result;
}

EXPORT int pthread_mutex_lock(pthread_mutex_t *mutex) {
    int result;

    while ((result = pthread_mutex_trylock(mutex)) == EBUSY) {
        wait_for_lock(mutex);
    }
    return result;
}

EXPORT int pthread_mutex_unlock(pthread_mutex_t *mutex) {
    return unlocked(mutex, REAL(pthread_mutex_unlock)(mutex));
}

EXPORT int pthread_rwlock_rdlock(pthread_rwlock_t *lock) {
    int result;

    while ((result = pthread_rwlock_tryrdlock(lock)) == EBUSY) {
        wait_for_lock(lock);
    }
    return result;
}

EXPORT int pthread_rwlock_wrlock(pthread_rwlock_t *lock) {
    int result;

    while ((result = pthread_rwlock_trywrlock(lock)) == EBUSY) {
        wait_for_lock(lock);
    }
    return result;
}

EXPORT int pthread_rwlock_unlock(pthread_rwlock_t *lock) {
    return unlocked(lock, REAL(pthread_rwlock_unlock)(lock));
}

/* ---- condition variables ---- */

/* POSIX allows spurious wakeups, so a signal may wake every waiter. */
EXPORT int pthread_cond_signal(pthread_cond_t *condition) {
    if (self != NULL) {
        (void)threads_wake(self->process, condition);
    }
    return 0;
}

EXPORT int pthread_cond_broadcast(pthread_cond_t *condition) {
    return pthread_cond_signal(condition);
}

static int wait_for_condition(pthread_cond_t *condition, pthread_mutex_t *mutex,
                              uint64_t deadline) {
    (void)pthread_mutex_unlock(mutex);
    (void)wait_for(condition, deadline);
    (void)pthread_mutex_lock(mutex);
    return deadline <= sim->now ? ETIMEDOUT : 0;
}

EXPORT int pthread_cond_wait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex) {
    return wait_for_condition(condition, mutex, NEVER);
}

EXPORT int pthread_cond_clockwait(pthread_cond_t *restrict condition,
                                  pthread_mutex_t *restrict mutex, clockid_t clock,
                                  const struct timespec *restrict time) {
    return wait_for_condition(condition, mutex, deadline_at(clock, time));
}

/* No function returns the clock of a condition variable. Only the wall clock has large values. */
EXPORT int pthread_cond_timedwait(pthread_cond_t *restrict condition,
                                  pthread_mutex_t *restrict mutex,
                                  const struct timespec *restrict time) {
    const clockid_t clock = time->tv_sec > 1000 * 1000 * 1000 ? CLOCK_REALTIME : CLOCK_MONOTONIC;

    return pthread_cond_clockwait(condition, mutex, clock, time);
}

/* ---- semaphores ---- */

static int wait_for_semaphore(sem_t *semaphore, uint64_t deadline) {
    while (sem_trywait(semaphore) != 0) {
        if (!wait_for(semaphore, deadline)) {
            return fail(ETIMEDOUT);
        }
    }
    return 0;
}

EXPORT int sem_wait(sem_t *semaphore) {
    return wait_for_semaphore(semaphore, NEVER);
}

EXPORT int sem_clockwait(sem_t *restrict semaphore, clockid_t clock,
                         const struct timespec *restrict time) {
    return wait_for_semaphore(semaphore, deadline_at(clock, time));
}

EXPORT int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict time) {
    return sem_clockwait(semaphore, CLOCK_REALTIME, time);
}

EXPORT int sem_post(sem_t *semaphore) {
    if (self != NULL) {
        (void)threads_wake(self->process, semaphore);
    }
    return REAL(sem_post)(semaphore);
}

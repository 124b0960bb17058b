#include "base/thread.h"

#include "base/world.h"

static void *enter(void *arg) {
    struct thread *thread = arg;

    thread->run(thread->arg);
    return NULL;
}

bool thread_start(struct thread *thread, const char *name, void (*run)(void *arg), void *arg) {
    thread->run = run;
    thread->arg = arg;
    if (pthread_create(&thread->id, NULL, enter, thread) != 0) {
        return false;
    }
    (void)pthread_setname_np(thread->id, name);
    return true;
}

void thread_join(struct thread *thread) {
    CHECK(pthread_join(thread->id, NULL) == 0);
}

void bell_init(struct bell *bell) {
    bell->n_rings = 0;
    CHECK(pthread_mutex_init(&bell->lock, NULL) == 0);
    CHECK(pthread_cond_init(&bell->changed, NULL) == 0);
}

void bell_fini(struct bell *bell) {
    CHECK(pthread_cond_destroy(&bell->changed) == 0);
    CHECK(pthread_mutex_destroy(&bell->lock) == 0);
}

void bell_ring(struct bell *bell) {
    CHECK(pthread_mutex_lock(&bell->lock) == 0);
    bell->n_rings++;
    CHECK(pthread_cond_signal(&bell->changed) == 0);
    CHECK(pthread_mutex_unlock(&bell->lock) == 0);
}

bool bell_wait(struct bell *bell, uint64_t timeout_ms) {
    const struct timespec until = world_deadline(timeout_ms != BELL_FOREVER ? timeout_ms : 0);
    int code = 0;

    CHECK(pthread_mutex_lock(&bell->lock) == 0);
    while (bell->n_rings == 0 && code == 0) {
        code = timeout_ms == BELL_FOREVER
                   ? pthread_cond_wait(&bell->changed, &bell->lock)
                   : pthread_cond_clockwait(&bell->changed, &bell->lock, CLOCK_MONOTONIC, &until);
    }
    const bool has_rung = bell->n_rings > 0;

    bell->n_rings -= has_rung ? 1 : 0;
    CHECK(pthread_mutex_unlock(&bell->lock) == 0);
    return has_rung;
}

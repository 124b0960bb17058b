/* Runs work that may block between two iterations of a worker's event loop (see worker_aside).
 *
 * A thread must hold the worker's `seat` mutex to access the worker. The worker's thread releases
 * the mutex during blocking work. If that work is slow, a second thread (the stand-in) locks the
 * mutex and runs the loop until the worker's thread returns. A hanging disk therefore cannot stall
 * connections. */
#include "api/http/http_internal.h"

#include <stdatomic.h>

enum { LOOK_MS = 200 };

/* The tasks that this thread has posted to its own worker while it did not hold `worker->seat`. */
static _Thread_local struct {
    const struct worker *of; /* NULL while the thread holds `worker->seat` */
    struct message *first, **last;
} away;

void worker_aside(struct worker *worker, struct message *item, worker_aside_fn *run, void *arg) {
    struct aside *aside = &worker->aside;

    worker_check_thread(worker);
    if (aside->first == NULL) {
        aside->run = run;
        aside->arg = arg;
        aside->last = &aside->first;
    }
    CHECK(aside->run == run && aside->arg == arg);
    item->next = NULL;
    *aside->last = item;
    aside->last = &item->next;
    aside->n++;
}

static struct aside take_aside(struct worker *worker) {
    const struct aside taken = worker->aside;

    worker->aside = (struct aside){.first = NULL};
    return taken;
}

bool aside_takes_task(const struct worker *worker, struct worker_task *task) {
    if (away.of != worker) {
        return false;
    }
    task->message.next = NULL;
    *away.last = &task->message;
    away.last = &task->message.next;
    return true;
}

bool aside_hand_on(struct worker *worker) {
    const struct aside aside = take_aside(worker);

    if (aside.first != NULL) {
        aside.run(aside.arg, aside.first, false);
    }
    return aside.first != NULL;
}

struct message *aside_run(struct worker *worker) {
    const struct aside aside = take_aside(worker);

    away.of = worker;
    away.first = NULL;
    away.last = &away.first;
    (void)atomic_fetch_add(&worker->absences, 1);
    CHECK(pthread_mutex_unlock(&worker->seat) == 0);
    aside.run(aside.arg, aside.first, true);
    (void)atomic_fetch_add(&worker->absences, 1);
    if (pthread_mutex_trylock(&worker->seat) != 0) {
        mailbox_wake(worker->mailbox); /* makes the stand-in thread unlock `seat` */
        CHECK(pthread_mutex_lock(&worker->seat) == 0);
    }
    away.of = NULL;
    return away.first;
}

static void stand_in(struct worker *worker, uint64_t absence) {
    if (pthread_mutex_trylock(&worker->seat) != 0) {
        return;
    }
    while (atomic_load(&worker->absences) == absence) {
        worker_turn(worker);
        (void)aside_hand_on(worker);
    }
    CHECK(pthread_mutex_unlock(&worker->seat) == 0);
}

uint64_t aside_watch(void *arg) {
    struct http_server *server = arg;

    for (size_t i = 0; i < server->n_workers; i++) {
        struct worker *worker = &server->workers[i];
        const uint64_t absence = atomic_load(&worker->absences);
        if (absence % 2 == 1 && absence == worker->absence_seen) {
            stand_in(worker, absence);
        }
        worker->absence_seen = absence;
    }
    return LOOK_MS;
}

#include "storage/engine/full_disk.h"

#include "base/disk_space.h"
#include "base/folder.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

/* SIGABRT is attributed to a full disk if this many bytes cannot be allocated on the disk. */
enum { EXHAUSTED_BYTES = 64 * 1024 };

static _Atomic(full_disk_fn *) handler;
static _Thread_local bool is_in_handler; /* avoids a deadlock if the handler itself aborts */

/* All stores of a process are in its data folder, so the last opened store identifies the disk. */
static struct {
    pthread_mutex_t lock;
    char path[PATH_MAX]; /* "": no store was opened */
    bool is_scratch;
} store = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The handler for SIGABRT takes this lock too. Locking errors are therefore ignored, because a
 * failed CHECK would raise that signal from within its handler. */
void full_disk_watch(const char *path, bool is_scratch) {
    (void)pthread_mutex_lock(&store.lock);
    (void)snprintf(store.path, sizeof(store.path), "%s", path);
    store.is_scratch = is_scratch;
    (void)pthread_mutex_unlock(&store.lock);
}

void full_disk_forget_scratch(void) {
    (void)pthread_mutex_lock(&store.lock);
    store.is_scratch = false;
    (void)pthread_mutex_unlock(&store.lock);
}

/* The caller holds `store.lock` and never releases it, so any other thread that fails blocks until
 * the process ends. */
static void run_handler(const struct err *err) {
    full_disk_fn *const run = atomic_load(&handler);
    struct err ignored;

    is_in_handler = true;
    if (store.is_scratch) {
        (void)!folder_remove(store.path, &ignored);
    }
    run(err);
}

void full_disk_give_up(const struct err *err) {
    if (err->code == ERR_DISK_FULL && atomic_load(&handler) != NULL) {
        (void)pthread_mutex_lock(&store.lock);
        run_handler(err);
    }
}

/* abort() delivers SIGABRT synchronously to the calling thread, so this handler may use functions
 * that are not async-signal-safe. */
static void on_abort(int number, siginfo_t *info, void *context) {
    struct err err;

    if (info->si_code == SI_TKILL && info->si_pid == getpid() && !is_in_handler) {
        (void)pthread_mutex_lock(&store.lock);
        if (store.path[0] != '\0' && !disk_has_room(store.path, EXHAUSTED_BYTES)) {
            (void)disk_full_error("cannot write the database", store.path, &err);
            run_handler(&err);
        }
    }
    (void)signal(SIGABRT, SIG_DFL);
    (void)raise(SIGABRT);
}

void full_disk_set_handler(full_disk_fn *new_handler) {
    /* SA_NODEFER: if the handler calls exec, the new program must not inherit a blocked SIGABRT. */
    const struct sigaction action = {.sa_sigaction = on_abort, .sa_flags = SA_SIGINFO | SA_NODEFER};

    atomic_store(&handler, new_handler);
    CHECK(sigaction(SIGABRT, &action, NULL) == 0);
}

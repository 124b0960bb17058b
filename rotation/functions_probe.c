/* Whether functions can be called, for threads that must not wait: a few threads ask, and an answer
 * is for all who asked the same meanwhile. Functions that are slow to answer take a thread from
 * those of other accounts only while none of these waits, and nobody waits for ever. */
#include "rotation/function_way.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { THREADS = 2, KNOWN = 64 };

/* Which function, and for whose secret. */
struct question {
    struct function_parts parts;
    char account[LIMIT_ACCOUNT + 1];
};

struct known {
    struct question question;
    uint64_t until_ms;
};

struct function_probes {
    struct functions *functions;
    const struct world *world;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct function_probe *first, **last; /* under the lock, as all below */
    size_t n;
    struct known known[KNOWN]; /* that can be called */
    size_t oldest;
    const char *asking[THREADS]; /* accounts whose functions are being asked; NULL: nobody's */
    atomic_bool is_stopping;     /* also read by the calls */
    pthread_t threads[THREADS];
    size_t n_threads;
};

static bool read_question(const struct function_name *name, struct question *ret) {
    *ret = (struct question){.account = ""};
    (void)snprintf(ret->account, sizeof(ret->account), "%s", name->account);
    return function_name_complete(name, &ret->parts);
}

static bool is_same(const struct question *a, const struct question *b) {
    return memcmp(a, b, sizeof(*a)) == 0;
}

static bool is_known(const struct function_probes *probes, const struct question *question) {
    for (size_t i = 0; i < KNOWN; i++) {
        if (probes->known[i].until_ms > world_mono_ms(probes->world) &&
            is_same(&probes->known[i].question, question)) {
            return true;
        }
    }
    return false;
}

static void remember(struct function_probes *probes, const struct question *question) {
    probes->known[probes->oldest] = (struct known){
        .question = *question, .until_ms = world_mono_ms(probes->world) + LIMIT_FUNCTION_KNOWN_MS};
    probes->oldest = (probes->oldest + 1) % KNOWN;
}

/* Those that ask the same, out of the queue. */
static struct function_probe *take_same(struct function_probes *probes,
                                        const struct question *question) {
    struct function_probe *same = NULL, **at = &probes->first;

    while (*at != NULL) {
        struct function_probe *probe = *at;
        struct question asked;
        if (probe->database == NULL && read_question(&probe->name, &asked) &&
            is_same(&asked, question)) {
            *at = probe->next;
            probe->next = same;
            same = probe;
            probes->n--;
        } else {
            at = &probe->next;
        }
    }
    probes->last = at;
    return same;
}

/* They may be gone when their callback has run. */
static void answer(struct function_probe *probe, enum errc code) {
    while (probe != NULL) {
        struct function_probe *next = probe->next;
        probe->code = code;
        probe->done_cb(probe);
        probe = next;
    }
}

static bool is_being_asked(const struct function_probes *probes, const char *account) {
    for (size_t i = 0; i < THREADS; i++) {
        if (probes->asking[i] != NULL && strcmp(probes->asking[i], account) == 0) {
            return true;
        }
    }
    return false;
}

/* Of an account that no thread is busy with, if there is one. */
static struct function_probe *take_first(struct function_probes *probes) {
    struct function_probe **at = &probes->first;
    struct function_probe *probe;

    while (*at != NULL && is_being_asked(probes, (*at)->name.account)) {
        at = &(*at)->next;
    }
    at = *at != NULL ? at : &probes->first;
    probe = *at;
    *at = probe->next;
    if (*at == NULL) {
        probes->last = at;
    }
    probes->n--;
    probe->next = NULL;
    return probe;
}

/* Under the lock, which it gives back meanwhile, as `serve` does. */
static enum errc ask(struct function_probes *probes, const struct function_probe *probe) {
    const struct function_call call = {.name = probe->name, .is_cancelled = &probes->is_stopping};
    size_t i = 0;
    enum errc code;

    while (probes->asking[i] != NULL) {
        i++;
    }
    probes->asking[i] = probe->name.account;
    CHECK(pthread_mutex_unlock(&probes->lock) == 0);
    code = probe->database != NULL
               ? functions_probe_database(probes->functions, probe->database, call.is_cancelled)
               : functions_call(probes->functions, &call, NULL);
    CHECK(pthread_mutex_lock(&probes->lock) == 0);
    probes->asking[i] = NULL;
    /* Cancelled, which says nothing about the function. */
    return code != OK && atomic_load(&probes->is_stopping) ? ERR_BUSY : code;
}

static void serve(struct function_probes *probes, struct function_probe *probe) {
    struct question question;
    enum errc code = ERR_ACCESS_DENIED;

    if (probe->until_ms < world_mono_ms(probes->world)) {
        code = ERR_BUSY;
    } else if (probe->database != NULL) {
        code = ask(probes, probe);
    } else if (read_question(&probe->name, &question)) {
        code = OK;
        if (!is_known(probes, &question)) {
            code = ask(probes, probe);
            if (code == OK) {
                remember(probes, &question);
            }
        }
        probe->next = take_same(probes, &question);
    }
    CHECK(pthread_mutex_unlock(&probes->lock) == 0);
    answer(probe, code);
    CHECK(pthread_mutex_lock(&probes->lock) == 0);
}

static void *run(void *arg) {
    struct function_probes *probes = arg;

    CHECK(pthread_mutex_lock(&probes->lock) == 0);
    while (!atomic_load(&probes->is_stopping)) {
        if (probes->first != NULL) {
            serve(probes, take_first(probes));
        } else {
            CHECK(pthread_cond_wait(&probes->wake, &probes->lock) == 0);
        }
    }
    CHECK(pthread_mutex_unlock(&probes->lock) == 0);
    return NULL;
}

struct function_probes *function_probes_new(struct functions *functions,
                                            const struct world *world) {
    struct function_probes *probes = calloc(1, sizeof(*probes));

    if (probes == NULL) {
        return NULL;
    }
    probes->functions = functions;
    probes->world = world;
    probes->last = &probes->first;
    CHECK(pthread_mutex_init(&probes->lock, NULL) == 0);
    CHECK(pthread_cond_init(&probes->wake, NULL) == 0);
    while (probes->n_threads < THREADS &&
           pthread_create(&probes->threads[probes->n_threads], NULL, run, probes) == 0) {
        probes->n_threads++;
    }
    if (probes->n_threads == 0) {
        function_probes_free(probes);
        return NULL;
    }
    return probes;
}

void function_probes_stop(struct function_probes *probes) {
    CHECK(pthread_mutex_lock(&probes->lock) == 0);
    atomic_store(&probes->is_stopping, true);
    CHECK(pthread_cond_broadcast(&probes->wake) == 0);
    CHECK(pthread_mutex_unlock(&probes->lock) == 0);
    for (size_t i = 0; i < probes->n_threads; i++) {
        CHECK(pthread_join(probes->threads[i], NULL) == 0);
    }
    probes->n_threads = 0;
    answer(probes->first, ERR_BUSY);
    probes->first = NULL;
}

void function_probes_free(struct function_probes *probes) {
    if (probes == NULL) {
        return;
    }
    function_probes_stop(probes);
    (void)pthread_cond_destroy(&probes->wake);
    (void)pthread_mutex_destroy(&probes->lock);
    free(probes);
}

static bool has_room(const struct function_probes *probes, const char *account) {
    size_t n = 0;

    for (const struct function_probe *probe = probes->first; probe != NULL; probe = probe->next) {
        n += strcmp(probe->name.account, account) == 0 ? 1 : 0;
    }
    return probes->n < LIMIT_FUNCTION_PROBES && n < LIMIT_FUNCTION_PROBES_OF_ONE;
}

enum errc function_probes_push(struct function_probes *probes, struct function_probe *probe) {
    enum errc code = ERR_BUSY;

    CHECK(pthread_mutex_lock(&probes->lock) == 0);
    if (!atomic_load(&probes->is_stopping) && has_room(probes, probe->name.account)) {
        probe->until_ms = world_mono_ms(probes->world) + LIMIT_FUNCTION_PROBE_WAIT_MS;
        probe->next = NULL;
        *probes->last = probe;
        probes->last = &probe->next;
        probes->n++;
        CHECK(pthread_cond_signal(&probes->wake) == 0);
        code = OK;
    }
    CHECK(pthread_mutex_unlock(&probes->lock) == 0);
    return code;
}

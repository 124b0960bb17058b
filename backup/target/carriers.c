#include "backup/target/carriers.h"

#include "base/check.h"
#include "base/limits.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum carrier_state {
    CARRIER_FREE,
    CARRIER_FETCHES,
    CARRIER_SENDS,
    CARRIER_DONE, /* a fetch has ended, and its result waits for carriers_take */
};

/* The lock protects these members. During a transfer, `name`, `data`, `code` and `err` belong to
 * the carrier's thread. */
struct carrier {
    struct carriers *all;
    pthread_t thread;
    bool is_there; /* the thread has been started */
    enum carrier_state state;
    bool is_unwanted; /* discard the result of the running fetch */
    char name[TARGET_NAME];
    struct buf data;
    enum errc code;
    struct err err;
};

struct carriers {
    struct target_options options;
    char *place, *credentials; /* owned copies, to which `options` points */
    size_t senders;            /* the maximum number of concurrent uploads */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_ending;
    enum errc code; /* the error of the first failed upload */
    struct err err;
    struct carrier each[LIMIT_BACKUP_CARRIERS];
};

static void lock(struct carriers *carriers) {
    CHECK(pthread_mutex_lock(&carriers->lock) == 0);
}

static void unlock(struct carriers *carriers) {
    CHECK(pthread_mutex_unlock(&carriers->lock) == 0);
}

static void tell(struct carriers *carriers) {
    CHECK(pthread_cond_broadcast(&carriers->changed) == 0);
}

static void wait_for_change(struct carriers *carriers) {
    CHECK(pthread_cond_wait(&carriers->changed, &carriers->lock) == 0);
}

/* Parallel writes to a disk gain nothing. They would also delay the syncs of the Raft log, which
 * may be on the same disk. */
static size_t find_senders(const char *place) {
    const bool is_folder = strstr(place, "://") == NULL;

    return is_folder ? 1 : LIMIT_BACKUP_CARRIERS;
}

struct carriers *carriers_new(const struct target_options *options) {
    struct carriers *carriers = calloc(1, sizeof(*carriers));

    if (carriers == NULL) {
        return NULL;
    }
    CHECK(pthread_mutex_init(&carriers->lock, NULL) == 0);
    CHECK(pthread_cond_init(&carriers->changed, NULL) == 0);
    carriers->place = strdup(options->place);
    carriers->credentials = options->credentials != NULL ? strdup(options->credentials) : NULL;
    carriers->options = *options;
    carriers->senders = find_senders(options->place);
    carriers->options.place = carriers->place;
    carriers->options.credentials = carriers->credentials;
    if (carriers->place == NULL ||
        (options->credentials != NULL && carriers->credentials == NULL)) {
        carriers_free(carriers);
        return NULL;
    }
    return carriers;
}

void carriers_free(struct carriers *carriers) {
    if (carriers == NULL) {
        return;
    }
    lock(carriers);
    carriers->is_ending = true;
    tell(carriers);
    unlock(carriers);
    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        if (carriers->each[i].is_there) {
            CHECK(pthread_join(carriers->each[i].thread, NULL) == 0);
            buf_fini(&carriers->each[i].data);
        }
    }
    CHECK(pthread_cond_destroy(&carriers->changed) == 0);
    CHECK(pthread_mutex_destroy(&carriers->lock) == 0);
    free(carriers->place);
    free(carriers->credentials);
    free(carriers);
}

/* --- the threads --- */

static bool has_work(const struct carrier *carrier) {
    return carrier->state == CARRIER_FETCHES || carrier->state == CARRIER_SENDS;
}

/* Runs without the lock. */
static void carry(struct carrier *carrier, struct target **target) {
    enum errc code = OK;

    if (*target == NULL) {
        code = target_open(&carrier->all->options, target, &carrier->err);
    }
    if (code == OK && carrier->state == CARRIER_FETCHES) {
        code = target_get(*target, carrier->name, &carrier->data, &carrier->err);
    } else if (code == OK) {
        code = target_put(*target, carrier->name, carrier->data.data, carrier->data.len,
                          &carrier->err);
    }
    carrier->code = code;
}

static void settle(struct carrier *carrier) {
    struct carriers *carriers = carrier->all;

    if (carrier->state == CARRIER_SENDS && carrier->code != OK && carriers->code == OK) {
        carriers->code = carrier->code;
        carriers->err = carrier->err;
    }
    carrier->state =
        carrier->state == CARRIER_FETCHES && !carrier->is_unwanted ? CARRIER_DONE : CARRIER_FREE;
    if (carrier->state == CARRIER_FREE) {
        buf_fini(&carrier->data);
    }
}

static void *run(void *arg) {
    struct carrier *carrier = arg;
    struct carriers *carriers = carrier->all;
    struct target *target = NULL;

    lock(carriers);
    while (!carriers->is_ending || has_work(carrier)) {
        if (!has_work(carrier)) {
            wait_for_change(carriers);
            continue;
        }
        unlock(carriers);
        carry(carrier, &target);
        lock(carriers);
        settle(carrier);
        tell(carriers);
    }
    unlock(carriers);
    target_close(target);
    return NULL;
}

/* --- the caller's side, whose static functions need the lock --- */

static struct carrier *find_free(struct carriers *carriers) {
    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        struct carrier *carrier = &carriers->each[i];
        if (carrier->state == CARRIER_FREE) {
            return carrier;
        }
    }
    return NULL;
}

static bool begin(struct carrier *carrier, struct carriers *carriers, enum carrier_state state,
                  const char *name) {
    carrier->all = carriers;
    if (!carrier->is_there) {
        if (pthread_create(&carrier->thread, NULL, run, carrier) != 0) {
            return false;
        }
        (void)pthread_setname_np(carrier->thread, "backup-carrier");
        carrier->is_there = true;
    }
    carrier->state = state;
    carrier->is_unwanted = false;
    (void)snprintf(carrier->name, sizeof(carrier->name), "%s", name);
    tell(carriers);
    return true;
}

static struct carrier *find_expected(struct carriers *carriers, const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        struct carrier *carrier = &carriers->each[i];
        if ((carrier->state == CARRIER_DONE ||
             (carrier->state == CARRIER_FETCHES && !carrier->is_unwanted)) &&
            strcmp(carrier->name, name) == 0) {
            return carrier;
        }
    }
    return NULL;
}

/* Prefetches must leave one carrier free for uploads. A carrier stays occupied until its object is
 * collected with carriers_take, which may never happen. */
static bool may_expect(const struct carriers *carriers) {
    size_t n_expected = 0;

    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        const enum carrier_state state = carriers->each[i].state;
        n_expected += state == CARRIER_FETCHES || state == CARRIER_DONE;
    }
    return n_expected + 1 < ARRAY_LEN(carriers->each);
}

void carriers_expect(struct carriers *carriers, const char *name, size_t cap) {
    struct carrier *carrier;

    lock(carriers);
    carrier =
        find_expected(carriers, name) == NULL && may_expect(carriers) ? find_free(carriers) : NULL;
    if (carrier != NULL) {
        buf_init(&carrier->data, cap);
        (void)!begin(carrier, carriers, CARRIER_FETCHES, name); /* a prefetch is only a hint */
    }
    unlock(carriers);
}

bool carriers_take(struct carriers *carriers, const char *name, struct buf *ret,
                   enum errc *ret_code, struct err *err) {
    struct carrier *carrier;

    lock(carriers);
    carrier = find_expected(carriers, name);
    while (carrier != NULL && carrier->state == CARRIER_FETCHES) {
        wait_for_change(carriers);
    }
    if (carrier != NULL) {
        *ret_code = carrier->code;
        if (carrier->code != OK) {
            *err = carrier->err;
        }
        buf_fini(ret);
        *ret = carrier->data;
        buf_init(&carrier->data, 0);
        carrier->state = CARRIER_FREE;
    }
    unlock(carriers);
    return carrier != NULL;
}

void carriers_forget(struct carriers *carriers) {
    lock(carriers);
    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        struct carrier *carrier = &carriers->each[i];
        if (carrier->state == CARRIER_DONE) {
            buf_fini(&carrier->data);
            carrier->state = CARRIER_FREE;
        }
        carrier->is_unwanted = true;
    }
    unlock(carriers);
}

static struct carrier *find_sender(struct carriers *carriers) {
    size_t n_sending = 0;

    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        n_sending += carriers->each[i].state == CARRIER_SENDS;
    }
    return n_sending < carriers->senders ? find_free(carriers) : NULL;
}

static enum errc take_failure(struct carriers *carriers, struct err *err) {
    const enum errc code = carriers->code;

    if (code != OK) {
        *err = carriers->err;
    }
    carriers->code = OK;
    return code;
}

enum errc carriers_send(struct carriers *carriers, const char *name, struct buf *data,
                        struct err *err) {
    struct carrier *carrier;
    enum errc code;

    lock(carriers);
    while ((carrier = find_sender(carriers)) == NULL) {
        wait_for_change(carriers);
    }
    code = take_failure(carriers, err);
    if (code == OK && !begin(carrier, carriers, CARRIER_SENDS, name)) {
        code = err_set(err, ERR_UNAVAILABLE, "cannot start a thread to upload the backup");
    }
    if (code == OK) {
        carrier->data = *data;
        buf_init(data, data->cap);
    }
    unlock(carriers);
    return code;
}

enum errc carriers_end(struct carriers *carriers, struct err *err) {
    enum errc code;

    lock(carriers);
    for (size_t i = 0; i < ARRAY_LEN(carriers->each); i++) {
        while (carriers->each[i].state == CARRIER_SENDS) {
            wait_for_change(carriers);
        }
    }
    code = take_failure(carriers, err);
    unlock(carriers);
    return code;
}

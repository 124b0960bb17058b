#include "server/app/run_source.h"

#include "base/print.h"
#include "base/world.h"
#include "net/aws/credential_fetch.h"
#include "server/app/secret_watch.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { RETRY_FIRST_MS = 250, RETRY_MAX_MS = 30 * 1000 };

struct followed {
    bool must_read;
    /* A fallback region's feed has named the secret, so an older version there is a rollback. */
    bool may_go_back;
    /* A new value that has not been adopted yet. Its `about` is NULL if there is none. */
    struct secret_value candidate;
    bool is_candidate_reported;
    enum errc problem; /* the failure that was reported last, or OK */
};

struct run_source {
    /* After run_source_follow, only the thread uses these members. The watch and the reads share a
     * client, so that a value is read from the node that has announced it. */
    const struct run_plan *plan;
    struct app_client *client;
    struct secret_watch *watch;
    struct secret_value values[RUN_SECRETS_MAX];
    struct followed followed[RUN_SECRETS_MAX];
    uint64_t retry_ms;
    enum errc watch_problem;
    char omission[RUN_OMISSION_TEXT]; /* the one that was reported last */

    int wake_fd;
    /* The thread waits in a long poll, so the main thread interrupts it when a retry is due. */
    atomic_bool is_interrupted;
    pthread_mutex_t lock; /* guards the following members */
    uint64_t retry_at_ms;
    bool has_news;
    struct run_values news;
};

enum errc run_source_new(const struct run_plan *plan, const struct app_options *options,
                         struct run_source **ret, struct err *err) {
    struct run_source *source = calloc(1, sizeof(*source));
    enum errc code;

    if (source == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    source->plan = plan;
    source->wake_fd = -1;
    source->retry_at_ms = UINT64_MAX;
    CHECK(pthread_mutex_init(&source->lock, NULL) == 0);
    code = app_client_new(options, &source->client, err);
    if (code != OK) {
        run_source_free(source);
        return code;
    }
    *ret = source;
    return OK;
}

void run_source_free(struct run_source *source) {
    if (source == NULL) {
        return;
    }
    for (size_t i = 0; i < source->plan->n_ids; i++) {
        secret_value_fini(&source->values[i]);
    }
    if (source->wake_fd >= 0) {
        (void)close(source->wake_fd);
    }
    secret_watch_free(source->watch);
    app_client_free(source->client);
    CHECK(pthread_mutex_destroy(&source->lock) == 0);
    free(source);
}

static enum errc fetch(struct run_source *source, size_t index, struct secret_value *ret,
                       struct err *err) {
    struct secret_reference reference = {.key = NULL};

    (void)snprintf(reference.id, sizeof(reference.id), "%s", source->plan->ids[index]);
    return secret_value_fetch(source->client, &reference, ret, err);
}

static enum errc build_values(struct run_source *source, struct run_values *ret, struct err *err) {
    const enum errc code = run_values_build(source->plan, source->values, ret, err);

    if (code == OK && strcmp(source->omission, ret->omission) != 0) {
        memcpy(source->omission, ret->omission, sizeof(source->omission));
        if (ret->omission[0] != '\0') {
            print(stderr, "redoubt: %s.\n", ret->omission);
        }
    }
    return code;
}

enum errc run_source_read(struct run_source *source, struct run_values *ret, struct err *err) {
    for (size_t i = 0; i < source->plan->n_ids; i++) {
        const enum errc code = fetch(source, i, &source->values[i], err);
        const struct app_origin origin = app_client_origin(source->client);

        if (code != OK) {
            return code;
        }
        if (origin.is_fallback) {
            print(stderr, "redoubt: the region did not answer, so %s comes from %s and may lag.\n",
                  source->plan->ids[i], origin.region);
        }
    }
    return build_values(source, ret, err);
}

/* --- the thread --- */

/* A lasting problem is reported once. */
static void report(enum errc *last, const struct err *why, const char *consequence) {
    const size_t len = strlen(why->message);

    if (*last != why->code) {
        print(stderr, "redoubt: %s%s %s\n", why->message,
              len > 0 && why->message[len - 1] == '.' ? "" : ".", consequence);
    }
    *last = why->code;
}

static double created(const struct secret_value *value) {
    return json_number_value(json_object_get(value->about, "CreatedDate"));
}

static enum errc read_candidate(struct run_source *source, size_t index) {
    struct followed *followed = &source->followed[index];
    struct secret_value value;
    struct err why;
    const enum errc code = fetch(source, index, &value, &why);

    if (code != OK) {
        report(&followed->problem, &why, "The program keeps the value that it has.");
    }
    /* A replica that lags must not take the program back to a password that has been replaced. */
    if (code != OK || (!followed->may_go_back && app_client_origin(source->client).is_fallback &&
                       created(&value) < created(&source->values[index]))) {
        secret_value_fini(&value);
    } else {
        followed->is_candidate_reported =
            followed->is_candidate_reported &&
            json_equal(json_object_get(value.about, "VersionId"),
                       json_object_get(followed->candidate.about, "VersionId"));
        secret_value_fini(&followed->candidate);
        followed->candidate = value;
    }
    followed->must_read = code != OK;
    followed->may_go_back = followed->may_go_back && code != OK;
    return code;
}

static void swap_candidates(struct run_source *source, size_t first, size_t end) {
    for (size_t i = first; i < end; i++) {
        const struct secret_value value = source->values[i];

        if (source->followed[i].candidate.about != NULL) {
            source->values[i] = source->followed[i].candidate;
            source->followed[i].candidate = value;
        }
    }
}

/* Adopts the candidates of a range of secrets, and replaces *values, if they fit the plan. */
static enum errc adopt(struct run_source *source, size_t first, size_t end,
                       struct run_values *values, struct err *err) {
    struct run_values built;
    enum errc code;

    swap_candidates(source, first, end);
    code = build_values(source, &built, err);
    if (code != OK) {
        run_values_fini(&built);
        swap_candidates(source, first, end);
        return code;
    }
    run_values_fini(values);
    *values = built;
    for (size_t i = first; i < end; i++) {
        struct followed *followed = &source->followed[i];

        if (followed->candidate.about != NULL && !followed->must_read && followed->problem != OK) {
            print(stderr, "redoubt: %s is usable again.\n", source->plan->ids[i]);
            followed->problem = OK;
        }
        secret_value_fini(&followed->candidate);
    }
    return OK;
}

/* All candidates are tried together first, because a key may have moved between two secrets. */
static bool adopt_candidates(struct run_source *source, struct run_values *ret) {
    bool has_adopted = false;
    struct err why;

    if (adopt(source, 0, source->plan->n_ids, ret, &why) == OK) {
        return true;
    }
    for (size_t i = 0; i < source->plan->n_ids; i++) {
        struct followed *followed = &source->followed[i];

        if (followed->candidate.about == NULL) {
            continue;
        }
        if (adopt(source, i, i + 1, ret, &why) == OK) {
            has_adopted = true;
        } else if (!followed->must_read && !followed->is_candidate_reported) {
            followed->is_candidate_reported = true;
            followed->problem = OK;
            report(&followed->problem, &why, "The program keeps the value that it has.");
        }
    }
    return has_adopted;
}

static void refresh(struct run_source *source) {
    struct run_values values = {.variables = NULL};
    bool must_retry = false, has_news;

    for (size_t i = 0; i < source->plan->n_ids; i++) {
        if (source->followed[i].must_read && read_candidate(source, i) != OK) {
            must_retry = true;
        }
    }
    has_news = adopt_candidates(source, &values);
    source->retry_ms = !must_retry             ? 0
                       : source->retry_ms == 0 ? RETRY_FIRST_MS
                                               : 2 * source->retry_ms;
    source->retry_ms = source->retry_ms < RETRY_MAX_MS ? source->retry_ms : RETRY_MAX_MS;
    CHECK(pthread_mutex_lock(&source->lock) == 0);
    if (has_news) {
        run_values_fini(&source->news);
        source->news = values;
        source->has_news = true;
    }
    source->retry_at_ms =
        must_retry ? world_mono_ms(world_system()) + source->retry_ms : UINT64_MAX;
    CHECK(pthread_mutex_unlock(&source->lock) == 0);
    (void)eventfd_write(source->wake_fd, 1);
}

static void note_event(struct run_source *source, const struct secret_watch_event *event) {
    for (size_t i = 0; i < source->plan->n_ids; i++) {
        struct followed *followed = &source->followed[i];

        followed->must_read = followed->must_read || event->is_reset;
        for (size_t k = 0; k < event->n_changes; k++) {
            if (strcmp(event->changes[k].id, source->plan->ids[i]) == 0) {
                followed->must_read = true;
                followed->may_go_back = app_client_origin(source->client).is_fallback;
            }
        }
    }
}

static void *follow(void *arg) {
    struct run_source *source = arg;

    for (;;) {
        struct secret_watch_event event;
        struct err why, problem;
        const enum errc code = secret_watch_next(source->watch, &event, &why);
        const bool is_retry = atomic_exchange(&source->is_interrupted, false);

        if (code == OK) {
            source->watch_problem = OK;
            note_event(source, &event);
        } else if (!is_retry) {
            (void)err_set(&problem, code, "cannot watch the secrets: %.1900s", why.message);
            report(&source->watch_problem, &problem,
                   "The program keeps running, and so does the watch.");
        }
        if (code == OK || is_retry) {
            refresh(source);
        }
    }
    return NULL;
}

/* --- the main thread --- */

enum errc run_source_follow(struct run_source *source, int *ret_fd, struct err *err) {
    const struct secret_watch_options options = {.ids = source->plan->ids,
                                                 .n_ids = source->plan->n_ids,
                                                 .repeats_events = true,
                                                 .is_cancelled = &source->is_interrupted};
    const enum errc code = secret_watch_new(source->client, &options, &source->watch, err);
    pthread_t thread;
    int error;

    if (code != OK) {
        return code;
    }
    /* --timeout applies only to the start. Secrets are read one after another, so a long wait for
     * one of them would delay the updates of all others. */
    app_client_set_timeout(source->client, 0);
    /* From now on the terminal belongs to the program. */
    credential_fetch_allow_prompts(false);
    source->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    error = source->wake_fd < 0 ? errno : pthread_create(&thread, NULL, follow, source);
    if (error != 0) {
        return err_set(err, ERR_IO, "cannot start to watch the secrets: %s", strerror(error));
    }
    (void)pthread_detach(thread);
    *ret_fd = source->wake_fd;
    return OK;
}

bool run_source_take(struct run_source *source, struct run_values *values, uint64_t *ret_next_ms) {
    eventfd_t count;
    bool has_news;

    (void)eventfd_read(source->wake_fd, &count);
    CHECK(pthread_mutex_lock(&source->lock) == 0);
    has_news = source->has_news;
    if (has_news) {
        run_values_fini(values);
        *values = source->news;
        source->news = (struct run_values){.variables = NULL};
        source->has_news = false;
    }
    if (world_mono_ms(world_system()) >= source->retry_at_ms) {
        source->retry_at_ms = UINT64_MAX;
        atomic_store(&source->is_interrupted, true);
    }
    *ret_next_ms = source->retry_at_ms;
    CHECK(pthread_mutex_unlock(&source->lock) == 0);
    return has_news;
}

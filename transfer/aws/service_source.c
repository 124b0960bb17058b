#include "transfer/aws/service_source.h"

#include "model/policy_pattern.h"
#include "transfer/aws/service_lag.h"
#include "transfer/aws/service_secret.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { WORKERS = 8, PAGE = 50 };

struct service_source {
    struct source source; /* must be the first member */
    const char *const *names;
    size_t n_names;
    bool *is_settled; /* owned; for each name: it has matched, or was reported as unmatched */
    struct service_client *clients[WORKERS]; /* owned */
    json_t *page;                            /* owned; a ListSecrets response */
    size_t at;                               /* the next index in the page */
    bool is_last;
};

static enum errc next_page(struct service_source *self, struct err *err) {
    const char *token = json_string_value(json_object_get(self->page, "NextToken"));
    json_t *in = json_pack("{s:i,s:s*}", "MaxResults", PAGE, "NextToken", token);
    json_t *page = NULL;
    enum errc code = service_call(self->clients[0], "ListSecrets", in, &page, err);

    if (code == OK) {
        json_decref(self->page);
        self->page = page;
        self->at = 0;
        self->is_last = json_string_value(json_object_get(page, "NextToken")) == NULL;
    }
    return code;
}

static bool is_chosen(struct service_source *self, const json_t *entry) {
    const char *name = json_string_value(json_object_get(entry, "Name"));
    bool fits = self->n_names == 0;

    for (size_t i = 0; name != NULL && i < self->n_names; i++) {
        if ((!fits || !self->is_settled[i]) &&
            policy_pattern_matches(self->names[i], name, false)) {
            fits = self->is_settled[i] = true;
        }
    }
    return fits;
}

/* A name or a pattern that has matched nothing counts as a secret that failed, so that a typo or
 * the wrong account does not pass for a success. */
static enum errc next_unmatched(struct service_source *self, struct moved_secret **ret,
                                struct err *err) {
    *ret = NULL;
    for (size_t i = 0; i < self->n_names; i++) {
        if (self->is_settled[i]) {
            continue;
        }
        self->is_settled[i] = true;
        *ret = moved_secret_new(self->names[i]);
        if (*ret == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        moved_secret_refuse(*ret, "No secret matches this name or pattern. Check the account and "
                                  "the region. To choose a prefix, end it with *.");
        break;
    }
    return OK;
}

static enum errc next(struct source *source, struct moved_secret **ret, struct err *err) {
    struct service_source *self = (struct service_source *)source;

    for (;;) {
        const json_t *list = json_object_get(self->page, "SecretList");
        if (self->at < json_array_size(list)) {
            const json_t *entry = json_array_get(list, self->at++);
            if (!is_chosen(self, entry)) {
                continue;
            }
            *ret = service_secret_read(entry);
            return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
        }
        if (self->is_last) {
            return next_unmatched(self, ret, err);
        }
        const enum errc code = next_page(self, err);
        if (code != OK) {
            return code;
        }
    }
}

struct filling {
    struct moved_secret **secrets;
    size_t n;
    bool only_policies;
    atomic_size_t next;
};

struct worker {
    pthread_t thread;
    struct filling *filling;
    struct service_client *client;
    enum errc code;
    struct err err;
};

static void *work(void *arg) {
    struct worker *worker = arg;
    struct filling *filling = worker->filling;

    while (worker->code == OK) {
        const size_t at = atomic_fetch_add(&filling->next, 1);
        if (at >= filling->n) {
            break;
        }
        if (filling->secrets[at] != NULL && filling->secrets[at]->problem[0] == '\0') {
            worker->code =
                filling->only_policies
                    ? service_secret_fill_policy(worker->client, filling->secrets[at], &worker->err)
                    : service_secret_await(worker->client, &filling->secrets[at], &worker->err);
        }
    }
    return NULL;
}

/* The caller's thread is one of the workers. */
static enum errc run_workers(struct source *source, struct moved_secret **secrets, size_t n,
                             bool only_policies, struct err *err) {
    struct service_source *self = (struct service_source *)source;
    struct filling filling = {.secrets = secrets, .n = n, .only_policies = only_policies};
    struct worker *workers = calloc(WORKERS, sizeof(*workers));
    size_t n_workers = 1;
    enum errc code = OK;

    if (workers == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < WORKERS; i++) {
        workers[i].filling = &filling;
        workers[i].client = self->clients[i];
    }
    while (n_workers < WORKERS && n_workers < n &&
           pthread_create(&workers[n_workers].thread, NULL, work, &workers[n_workers]) == 0) {
        n_workers++;
    }
    (void)work(&workers[0]);
    for (size_t i = 1; i < n_workers; i++) {
        CHECK(pthread_join(workers[i].thread, NULL) == 0);
    }
    for (size_t i = 0; code == OK && i < n_workers; i++) {
        code = workers[i].code;
        *err = workers[i].err;
    }
    free(workers);
    return code;
}

static enum errc fill(struct source *source, struct moved_secret **secrets, size_t n,
                      struct err *err) {
    return run_workers(source, secrets, n, false, err);
}

static enum errc fill_policies(struct source *source, struct moved_secret **secrets, size_t n,
                               struct err *err) {
    return run_workers(source, secrets, n, true, err);
}

static void free_source(struct source *source) {
    struct service_source *self = (struct service_source *)source;

    for (size_t i = 0; i < WORKERS; i++) {
        service_client_free(self->clients[i]);
    }
    json_decref(self->page);
    free(self->is_settled);
    free(self);
}

enum errc service_source_open(struct service *service, const char *const *names, size_t n_names,
                              struct source **ret, struct err *err) {
    struct service_source *self = calloc(1, sizeof(*self));
    bool is_good;

    if (self == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    self->source = (struct source){
        .next = next, .fill = fill, .fill_policies = fill_policies, .free = free_source};
    self->names = names;
    self->n_names = n_names;
    self->is_settled = calloc(n_names + 1, sizeof(*self->is_settled));
    is_good = self->is_settled != NULL;
    for (size_t i = 0; i < WORKERS; i++) {
        self->clients[i] = service_client_new(service);
        is_good = is_good && self->clients[i] != NULL;
    }
    if (!is_good) {
        free_source(&self->source);
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = &self->source;
    return OK;
}

#include "transfer/vault/vault_source.h"

#include "base/world.h"
#include "model/secret_id.h"
#include "transfer/vault/vault_secret.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* `lock` guards the members after it. The members before it are atomic or are constant once the
 * threads run. */
struct vault_source {
    struct source source; /* must be the first member */
    struct vault_place place;
    struct vault_pace pace;
    struct vault_engine engine;
    char *prefix;                    /* owned */
    const atomic_bool *is_cancelled; /* borrowed; may be NULL */
    atomic_bool is_stopping;         /* cancels the threads' calls */
    pthread_t threads[LIMIT_VAULT_THREADS];
    size_t n_threads;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    /* Two stacks of NUL-terminated paths: folders to list and secrets to read. The traversal is
     * therefore depth-first. */
    struct buf folders, secrets;
    size_t n_listing, n_reading; /* counts of busy threads */
    size_t n_found;              /* secrets found so far */
    struct moved_secret *ready[LIMIT_VAULT_READY];
    size_t n_ready;
    enum errc code; /* the error that aborted the import, or OK */
    struct err err;
};

static void lock(struct vault_source *source) {
    CHECK(pthread_mutex_lock(&source->lock) == 0);
}

static void unlock(struct vault_source *source) {
    CHECK(pthread_mutex_unlock(&source->lock) == 0);
}

static void tell(struct vault_source *source) {
    CHECK(pthread_cond_broadcast(&source->changed) == 0);
}

/* The wait has a short timeout, so that a cancellation is noticed. */
static void wait_for_change(struct vault_source *source) {
    const struct timespec until = world_deadline(LIMIT_CANCEL_LOOK_MS);

    (void)pthread_cond_clockwait(&source->changed, &source->lock, CLOCK_MONOTONIC, &until);
}

struct work {
    bool is_folder;
    char *path; /* owned */
};

static char *take_last(struct buf *paths) {
    const char *const text = (const char *)paths->data;
    size_t begin = paths->len - 1; /* the last path's NUL */
    char *path;

    while (begin > 0 && text[begin - 1] != '\0') {
        begin--;
    }
    path = strdup(text + begin);
    if (path != NULL) {
        paths->len = begin;
    }
    return path;
}

static bool has_work(const struct vault_source *source) {
    return source->folders.len > 0 || source->secrets.len > 0;
}

static bool take_work(struct vault_source *source, struct work *ret) {
    ret->is_folder = source->folders.len > 0 && source->secrets.len < LIMIT_VAULT_AHEAD;
    ret->path = take_last(ret->is_folder ? &source->folders : &source->secrets);
    return ret->path != NULL;
}

static bool is_over(const struct vault_source *source) {
    return atomic_load(&source->is_stopping) || source->code != OK ||
           (!has_work(source) && source->n_listing + source->n_reading == 0);
}

static size_t count_paths(const struct buf *paths) {
    size_t n = 0;

    for (size_t i = 0; i < paths->len; i++) {
        n += paths->data[i] == '\0';
    }
    return n;
}

/* `path` is "" or ends with '/'. */
static enum errc list_folder(struct vault_source *source, struct vault_client *client,
                             const char *path, struct err *err) {
    struct buf folders, secrets;
    struct err reason;
    enum errc code;

    buf_init(&folders, LIMIT_VAULT_NAMES);
    buf_init(&secrets, LIMIT_VAULT_NAMES);
    code = vault_engine_list(client, &source->engine, path, &folders, &secrets, &reason);
    if (code == OK) {
        lock(source);
        buf_append(&source->folders, folders.data, folders.len);
        buf_append(&source->secrets, secrets.data, secrets.len);
        source->n_found += count_paths(&secrets);
        if (source->folders.failed || source->secrets.failed) {
            code = err_set(&reason, ERR_NO_MEMORY,
                           "there are more names than fit into memory; import one folder at a time "
                           "with --path");
        }
        unlock(source);
    }
    buf_fini(&folders);
    buf_fini(&secrets);
    return code == OK ? OK
                      : err_set(err, code, "%s%s", reason.message,
                                code == ERR_ACCESS_DENIED
                                    ? "; the token's policy needs \"list\" on that path"
                                    : "");
}

static struct moved_secret *make_secret(const struct vault_source *source, const char *path) {
    char *name;
    struct moved_secret *secret;

    if (asprintf(&name, "%s%s", source->prefix, path) < 0) {
        return NULL;
    }
    secret = moved_secret_new(name);
    if (secret != NULL && !secret_name_is_valid(name)) {
        moved_secret_refuse(secret, "A name may contain only letters, digits and /_+=.@-");
    }
    free(name);
    return secret;
}

/* The caller owns *ret. */
static enum errc read_secret(const struct vault_source *source, struct vault_client *client,
                             const char *path, struct moved_secret **ret, struct err *err) {
    struct moved_secret *const secret = make_secret(source, path);
    struct err reason;
    enum errc code;

    if (secret == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = secret->problem[0] == '\0'
               ? vault_secret_read(client, &source->engine, path, secret, &reason)
               : OK;
    if (code == OK) {
        *ret = secret;
        return OK;
    }
    moved_secret_free(secret);
    return err_set(err, code, "%s%s", reason.message,
                   code == ERR_ACCESS_DENIED ? "; the token's policy needs \"read\" on that path"
                                             : "");
}

/* --- the threads --- */

/* A 403 or 500 may concern one path, or may mean that the token has expired or Vault has failed.
 * Repeats the engine lookup to find out, and returns OK if only the path is affected. */
static enum errc ask_again(const struct vault_source *source, struct vault_client *client,
                           struct err *err) {
    struct vault_engine engine;
    const char *rest;
    struct err reason;
    const enum errc code = vault_engine_find(client, source->engine.mount, &engine, &rest, &reason);

    if (code == ERR_ACCESS_DENIED) {
        return err_set(err, ERR_EXPIRED_TOKEN,
                       "Vault no longer accepts the token: it has expired or was revoked");
    }
    return code == OK ? OK : err_set(err, code, "%s", reason.message);
}

/* Decides how the failure `reason` affects the import. If only this path is affected, sets *ret to
 * a placeholder secret whose `problem` describes the failure. If the path was deleted after it was
 * listed, *ret stays NULL. Any other error is returned, and ends the import. */
static enum errc judge(const struct vault_source *source, struct vault_client *client,
                       const struct work *work, const struct err *reason, struct moved_secret **ret,
                       struct err *err) {
    const bool may_be_all =
        reason->code == ERR_ACCESS_DENIED || reason->code == ERR_INTERNAL_SERVICE;
    enum errc code = OK;

    if (reason->code == ERR_RESOURCE_NOT_FOUND) {
        return OK;
    }
    if (may_be_all) {
        code = ask_again(source, client, err);
    } else if (reason->code != ERR_LIMIT_EXCEEDED && reason->code != ERR_INVALID_REQUEST) {
        *err = *reason;
        return reason->code;
    }
    if (code == OK) {
        *ret = make_secret(source, work->path);
        if (*ret == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        (*ret)->problem[0] = '\0'; /* discard make_secret's complaint about a folder's name */
        moved_secret_refuse(*ret, "%s.", reason->message);
    }
    return code;
}

/* Takes ownership of `secret`. The caller holds the lock. */
static void hand_over(struct vault_source *source, struct moved_secret *secret) {
    while (source->n_ready == LIMIT_VAULT_READY && !atomic_load(&source->is_stopping)) {
        wait_for_change(source);
    }
    if (source->n_ready == LIMIT_VAULT_READY) {
        moved_secret_free(secret);
    } else {
        source->ready[source->n_ready++] = secret;
    }
}

/* The caller must not hold the lock. */
static enum errc do_work(struct vault_source *source, struct vault_client *client,
                         const struct work *work, struct moved_secret **ret, struct err *err) {
    struct err reason = {.code = OK};
    const enum errc code = work->is_folder ? list_folder(source, client, work->path, &reason)
                                           : read_secret(source, client, work->path, ret, &reason);

    return code == OK ? OK : judge(source, client, work, &reason, ret, err);
}

/* The caller holds the lock, which is released during the calls to Vault. */
static void work_once(struct vault_source *source, struct vault_client *client) {
    struct moved_secret *secret = NULL;
    struct work work;
    struct err err;
    size_t *n_busy;
    enum errc code;

    if (!take_work(source, &work)) {
        source->code = err_default(&source->err, ERR_NO_MEMORY);
        return;
    }
    n_busy = work.is_folder ? &source->n_listing : &source->n_reading;
    (*n_busy)++;
    unlock(source);
    code = do_work(source, client, &work, &secret, &err);
    lock(source);
    if (code != OK && source->code == OK) {
        source->code = code;
        source->err = err;
    }
    if (secret != NULL) {
        source->n_found += work.is_folder;
        hand_over(source, secret);
    } else if (!work.is_folder) {
        source->n_found--;
    }
    (*n_busy)--;
    free(work.path);
}

static void *run(void *arg) {
    struct vault_source *const source = arg;
    struct vault_client client = {.place = &source->place,
                                  .pace = &source->pace,
                                  .connections = http_connections_new(),
                                  .is_cancelled = &source->is_stopping};

    lock(source);
    if (client.connections == NULL) {
        source->code = err_default(&source->err, ERR_NO_MEMORY);
    }
    while (!is_over(source)) {
        if (has_work(source)) {
            work_once(source, &client);
            tell(source);
        } else {
            wait_for_change(source);
        }
    }
    unlock(source);
    http_connections_free(client.connections);
    return NULL;
}

/* --- the source --- */

static enum errc next(struct source *base, struct moved_secret **ret, struct err *err) {
    struct vault_source *const source = (struct vault_source *)base;
    bool is_cancelled = false;
    enum errc code = OK;

    lock(source);
    for (;;) {
        is_cancelled = source->is_cancelled != NULL && atomic_load(source->is_cancelled);
        if (source->n_ready > 0 || is_cancelled || is_over(source)) {
            break;
        }
        wait_for_change(source);
    }
    *ret = NULL;
    if (is_cancelled) {
        code = err_set(err, ERR_UNAVAILABLE, "cancelled");
    } else if (source->n_ready > 0) {
        *ret = source->ready[--source->n_ready];
        tell(source);
    } else if (source->code != OK) {
        code = source->code;
        *err = source->err;
    }
    if (source->folders.len == 0 && source->n_listing == 0) {
        base->n_expected = source->n_found;
    }
    unlock(source);
    return code;
}

static void free_source(struct source *base) {
    struct vault_source *const source = (struct vault_source *)base;

    atomic_store(&source->is_stopping, true);
    lock(source);
    tell(source);
    unlock(source);
    for (size_t i = 0; i < source->n_threads; i++) {
        CHECK(pthread_join(source->threads[i], NULL) == 0);
    }
    while (source->n_ready > 0) {
        moved_secret_free(source->ready[--source->n_ready]);
    }
    CHECK(pthread_cond_destroy(&source->changed) == 0);
    CHECK(pthread_mutex_destroy(&source->lock) == 0);
    buf_fini(&source->folders);
    buf_fini(&source->secrets);
    vault_place_fini(&source->place);
    free(source->prefix);
    free(source);
}

/* Resolves the operator's path, which can name a folder, a secret, or both. */
static enum errc look_at(struct vault_source *source, struct vault_client *client, const char *path,
                         struct err *err) {
    char folder[LIMIT_NAME + 2];
    struct err reason;
    enum errc code, secret_code;

    if (snprintf(folder, sizeof(folder), "%s%s", path, path[0] != '\0' ? "/" : "") >=
        (int)sizeof(folder)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the path has more than %d characters",
                       LIMIT_NAME);
    }
    code = list_folder(source, client, folder, err);
    if (path[0] == '\0') {
        return code == ERR_RESOURCE_NOT_FOUND ? OK : code; /* the engine is empty */
    }
    if ((code != OK && code != ERR_RESOURCE_NOT_FOUND && code != ERR_ACCESS_DENIED) ||
        (code == OK && !secret_name_is_valid(path))) {
        return code;
    }
    secret_code = read_secret(source, client, path, &source->ready[0], &reason);
    if (secret_code == OK) {
        source->n_ready = 1;
        source->n_found++;
        return OK;
    }
    if (code == ERR_RESOURCE_NOT_FOUND && secret_code == ERR_RESOURCE_NOT_FOUND) {
        return err_set(err, code, "the engine %s has no secret or folder named %s",
                       source->engine.mount, path);
    }
    if (code == ERR_RESOURCE_NOT_FOUND) {
        *err = reason;
        return secret_code;
    }
    return code;
}

/* Joins two paths and removes surplus slashes: "/a//" and "b/" become "a/b". */
static void join(const char *mount, const char *path, struct buf *out) {
    const char *const parts[] = {mount, path};

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        for (const char *at = parts[i] + strspn(parts[i], "/"); *at != '\0';
             at += strspn(at, "/")) {
            const size_t len = strcspn(at, "/");
            buf_append_str(out, out->len > 0 ? "/" : "");
            buf_append(out, at, len);
            at += len;
        }
    }
    buf_append_u8(out, '\0');
}

static enum errc begin(struct vault_source *source, const struct vault_source_options *options,
                       struct err *err) {
    struct vault_client client = {.place = &source->place,
                                  .pace = &source->pace,
                                  .connections = http_connections_new(),
                                  .is_cancelled = options->is_cancelled};
    struct buf path;
    const char *rest;
    enum errc code;

    buf_init(&path, HTTP_PATH);
    join(options->mount != NULL ? options->mount : "secret",
         options->path != NULL ? options->path : "", &path);
    if (client.connections == NULL) {
        code = err_default(err, ERR_NO_MEMORY);
    } else if (path.failed) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the path is too long");
    } else {
        code = vault_engine_find(&client, (const char *)path.data, &source->engine, &rest, err);
    }
    if (code == OK) {
        code = look_at(source, &client, rest, err);
    }
    buf_fini(&path);
    http_connections_free(client.connections);
    return code;
}

static enum errc start_threads(struct vault_source *source, struct err *err) {
    while (source->n_threads < LIMIT_VAULT_THREADS &&
           pthread_create(&source->threads[source->n_threads], NULL, run, source) == 0) {
        (void)pthread_setname_np(source->threads[source->n_threads], "vault-reader");
        source->n_threads++;
    }
    return source->n_threads > 0
               ? OK
               : err_set(err, ERR_UNAVAILABLE, "cannot start a thread for the import");
}

enum errc vault_source_open(const struct vault_source_options *options, struct source **ret,
                            struct err *err) {
    struct vault_source *const source = calloc(1, sizeof(*source));
    enum errc code;

    if (source == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    source->source = (struct source){.next = next, .free = free_source};
    source->is_cancelled = options->is_cancelled;
    source->prefix = strdup(options->prefix != NULL ? options->prefix : "");
    CHECK(pthread_mutex_init(&source->lock, NULL) == 0);
    CHECK(pthread_cond_init(&source->changed, NULL) == 0);
    buf_init(&source->folders, LIMIT_VAULT_NAMES);
    buf_init(&source->secrets, LIMIT_VAULT_NAMES);
    code = vault_place_init(&source->place, options, err);
    if (code == OK && source->prefix == NULL) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        code = begin(source, options, err);
    }
    if (code == OK) {
        code = start_threads(source, err);
    }
    if (code != OK) {
        source_free(&source->source);
        return code;
    }
    *ret = &source->source;
    return OK;
}

#include "net/aws/aws_credentials.h"

#include "base/log.h"
#include "base/world.h"

#include <pthread.h>
#include <stdlib.h>

enum {
    RENEW_BEFORE_MS = 15 * 60 * 1000, /* the value that botocore uses */
    RENEW_PAUSE_MS = 1000,            /* minimum time between renewals, even for short-lived keys */
    RETRY_MS = 10 * 1000,             /* delay after a failed renewal */
    UNDATED_MS = 5 * 60 * 1000,
    OPTIONS_MEMORY_MAX = 64 * 1024,
};

struct aws_credentials {
    struct arena arena; /* holds the strings of `options` */
    struct credential_options options;
    bool follows_changes;
    pthread_mutex_t fetch_lock; /* lets one thread fetch at a time; taken before `lock` */
    pthread_mutex_t lock;       /* guards the members below, and is never held during a wait */
    struct aws_key key;
    /* These are wall-clock times, because a key also ages while the machine is suspended. Both are
     * 0 if there is no key. */
    int64_t renew_ms;  /* time at which the key is due for renewal */
    int64_t usable_ms; /* if renewal fails, the key is used until this time */
};

struct aws_credentials *aws_credentials_new(const struct credential_options *options,
                                            bool follows_changes) {
    struct aws_credentials *credentials = calloc(1, sizeof(*credentials));

    if (credentials == NULL) {
        return NULL;
    }
    struct credential_options *own = &credentials->options;
    const char **const texts[] = {&own->choice.name, &own->choice.credentials,
                                  &own->role,        &own->role_endpoint,
                                  &own->endpoint,    &own->region,
                                  &own->ca,          &own->source_name};

    *own = *options;
    credentials->follows_changes = follows_changes;
    CHECK(pthread_mutex_init(&credentials->fetch_lock, NULL) == 0 &&
          pthread_mutex_init(&credentials->lock, NULL) == 0);
    arena_init(&credentials->arena, OPTIONS_MEMORY_MAX);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const char *text = *texts[i];
        *texts[i] =
            text != NULL && text[0] != '\0' ? arena_strdup(&credentials->arena, text) : NULL;
    }
    if (credentials->arena.failed) {
        aws_credentials_free(credentials);
        return NULL;
    }
    return credentials;
}

void aws_credentials_free(struct aws_credentials *credentials) {
    if (credentials != NULL) {
        aws_key_fini(&credentials->key);
        arena_fini(&credentials->arena);
        CHECK(pthread_mutex_destroy(&credentials->fetch_lock) == 0 &&
              pthread_mutex_destroy(&credentials->lock) == 0);
        free(credentials);
    }
}

void aws_credentials_redirect(struct aws_credentials *credentials, const char *endpoint,
                              const char *region, unsigned timeout_ms) {
    CHECK(pthread_mutex_lock(&credentials->fetch_lock) == 0);
    credentials->options.endpoint = endpoint;
    credentials->options.region = region;
    credentials->options.timeout_ms = timeout_ms;
    CHECK(pthread_mutex_unlock(&credentials->fetch_lock) == 0);
}

/* The caller holds `lock`. */
static void schedule(struct aws_credentials *credentials, bool is_stored) {
    const int64_t now_ms = world_wall_ms(world_system());
    const int64_t expires_ms = credentials->key.expires_ms, half_ms = (expires_ms - now_ms) / 2;

    if (expires_ms != 0) {
        credentials->usable_ms = expires_ms;
        credentials->renew_ms =
            half_ms < RENEW_PAUSE_MS
                ? now_ms + RENEW_PAUSE_MS
                : expires_ms - (half_ms < RENEW_BEFORE_MS ? half_ms : RENEW_BEFORE_MS);
    } else if (!credentials->follows_changes) {
        credentials->renew_ms = credentials->usable_ms = INT64_MAX;
    } else {
        credentials->renew_ms = is_stored ? 0 : now_ms + UNDATED_MS;
        credentials->usable_ms = is_stored ? 0 : INT64_MAX;
    }
}

/* The caller holds `fetch_lock`. */
static enum errc fetch(struct aws_credentials *credentials, const atomic_bool *is_cancelled,
                       struct err *err) {
    struct aws_key key;
    bool is_stored;
    const enum errc code =
        credential_fetch(&credentials->options, is_cancelled, &key, &is_stored, err);
    const int64_t retry_ms = world_wall_ms(world_system()) + RETRY_MS;

    CHECK(pthread_mutex_lock(&credentials->lock) == 0);
    if (code == OK) {
        aws_key_fini(&credentials->key);
        credentials->key = key;
        schedule(credentials, is_stored);
    } else {
        credentials->renew_ms =
            retry_ms < credentials->usable_ms ? retry_ms : credentials->usable_ms;
    }
    CHECK(pthread_mutex_unlock(&credentials->lock) == 0);
    return code;
}

enum freshness { FRESH, DUE, UNUSABLE };

static enum freshness freshness_of(struct aws_credentials *credentials) {
    const int64_t now_ms = world_wall_ms(world_system());
    enum freshness freshness;

    CHECK(pthread_mutex_lock(&credentials->lock) == 0);
    freshness = now_ms < credentials->renew_ms    ? FRESH
                : now_ms < credentials->usable_ms ? DUE
                                                  : UNUSABLE;
    CHECK(pthread_mutex_unlock(&credentials->lock) == 0);
    return freshness;
}

/* While one thread renews a key that is still valid, the other threads keep using that key. */
static enum errc renew_if_due(struct aws_credentials *credentials, const atomic_bool *is_cancelled,
                              struct err *err) {
    const enum freshness freshness = freshness_of(credentials);
    enum errc code = OK;

    if (freshness == UNUSABLE) {
        CHECK(pthread_mutex_lock(&credentials->fetch_lock) == 0);
    } else if (freshness == FRESH || pthread_mutex_trylock(&credentials->fetch_lock) != 0) {
        return OK;
    }
    if (freshness_of(credentials) != FRESH) {
        code = fetch(credentials, is_cancelled, err);
    }
    if (code != OK && freshness_of(credentials) != UNUSABLE) {
        LOG_WARN("aws.credentials_not_renewed", F_STR("error", err->message));
        code = OK;
    }
    CHECK(pthread_mutex_unlock(&credentials->fetch_lock) == 0);
    return code;
}

enum errc aws_credentials_get(struct aws_credentials *credentials, const atomic_bool *is_cancelled,
                              struct aws_key *ret, struct err *err) {
    enum errc code = renew_if_due(credentials, is_cancelled, err);

    *ret = (struct aws_key){.id = ""};
    if (code == OK) {
        CHECK(pthread_mutex_lock(&credentials->lock) == 0);
        code = aws_key_copy(&credentials->key, ret, err);
        CHECK(pthread_mutex_unlock(&credentials->lock) == 0);
    }
    return code;
}

enum errc aws_credentials_renew(struct aws_credentials *credentials, const struct aws_key *used,
                                const atomic_bool *is_cancelled, struct err *err) {
    enum errc code = OK;

    /* Only the holder of fetch_lock changes the key, so it may read the key without `lock`. */
    CHECK(pthread_mutex_lock(&credentials->fetch_lock) == 0);
    if (aws_key_equal(&credentials->key, used)) {
        credentials->options.was_refused = true;
        code = fetch(credentials, is_cancelled, err);
        credentials->options.was_refused = false;
    }
    if (code == OK && aws_key_equal(&credentials->key, used)) {
        code = err_set(err, ERR_EXPIRED_TOKEN, AWS_CREDENTIALS_EXPIRED);
    }
    CHECK(pthread_mutex_unlock(&credentials->fetch_lock) == 0);
    return code;
}

#include "net/resolver.h"

#include "base/limits.h"
#include "base/world.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

_Static_assert(LIMIT_RESOLVER_LOOKUPS < LIMIT_RESOLVER_NAMES,
               "running lookups must not fill the cache");

struct name {
    char host[LIMIT_ADDRESS + 1]; /* "": the slot is free */
    bool is_running;              /* a thread is resolving the name */
    uint64_t begun_ms;            /* start of the last lookup */
    uint64_t used_ms;
    uint64_t found_ms;  /* time of the last successful lookup */
    uint64_t failed_ms; /* time of the last lookup if it failed, otherwise 0 */
    bool is_denied;     /* a name server answered that the name does not exist */
    int error;          /* result of getaddrinfo */
    struct resolved addresses;
};

static struct {
    pthread_mutex_t lock; /* guards all other members */
    pthread_cond_t changed;
    struct name names[LIMIT_RESOLVER_NAMES];
    unsigned n_running;
    struct resolver_watcher *watchers;
    bool is_stopping;
} resolver = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static const char silence[] = "no name server answers";

static uint64_t now_ms(void) {
    return world_mono_ms(world_system()) + 1; /* 0 is reserved for "never" */
}

/* --- addresses --- */

static void take_addresses(const struct addrinfo *infos, struct resolved *ret) {
    *ret = (struct resolved){.n = 0};
    for (; infos != NULL && ret->n < RESOLVED_MAX; infos = infos->ai_next) {
        if (infos->ai_family == AF_INET || infos->ai_family == AF_INET6) {
            memcpy(&ret->addresses[ret->n++], infos->ai_addr, infos->ai_addrlen);
        }
    }
}

static int look_up(const char *host, int flags, struct resolved *ret) {
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    struct addrinfo *infos = NULL;
    int error = getaddrinfo(host, NULL, &hints, &infos);

    if (error != 0) {
        return error;
    }
    take_addresses(infos, ret);
    freeaddrinfo(infos);
    return ret->n > 0 ? 0 : EAI_NONAME;
}

/* Returns true if the last label of `host` is `last`. RFC 6761 reserves "localhost" for loopback
 * and "invalid" for names that do not exist, so neither is sent to a name server. */
static bool ends_in(const char *host, const char *last) {
    const size_t len = strlen(host), last_len = strlen(last);

    return len >= last_len && strcasecmp(host + len - last_len, last) == 0 &&
           (len == last_len || host[len - last_len - 1] == '.');
}

/* Resolves localhost and numeric addresses, which need no name server. */
static bool is_known_by_itself(const char *host, struct resolved *ret) {
    if (ends_in(host, "localhost")) {
        *ret = (struct resolved){.n = 2};
        ret->addresses[0].v4 = (struct sockaddr_in){.sin_family = AF_INET,
                                                    .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
        ret->addresses[1].v6 =
            (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_addr = in6addr_loopback};
        return true;
    }
    return look_up(host, AI_NUMERICHOST, ret) == 0;
}

socklen_t resolved_with_port(const union resolved_address *address, unsigned port,
                             union resolved_address *ret) {
    *ret = *address;
    if (address->any.sa_family == AF_INET) {
        ret->v4.sin_port = htons((uint16_t)port);
        return sizeof(ret->v4);
    }
    ret->v6.sin6_port = htons((uint16_t)port);
    return sizeof(ret->v6);
}

/* --- lookups --- */

/* The caller holds the lock. */
static void tell_watchers(void) {
    CHECK(pthread_cond_broadcast(&resolver.changed) == 0);
    for (struct resolver_watcher *at = resolver.watchers; at != NULL; at = at->next) {
        at->changed_cb(at->arg);
    }
}

/* The lookup thread. The name's slot is not reused while is_running is set. */
static void *run(void *arg) {
    struct name *name = arg;
    struct resolved found = {.n = 0};
    const int error = look_up(name->host, 0, &found);

    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    name->is_running = false;
    name->error = error;
    name->is_denied = error == EAI_NONAME || error == EAI_NODATA || error == EAI_ADDRFAMILY;
    name->failed_ms = error != 0 ? now_ms() : 0;
    if (error == 0) {
        name->addresses = found;
        name->found_ms = now_ms();
    }
    resolver.n_running--;
    tell_watchers();
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return NULL;
}

/* Starts a lookup; the caller holds the lock. If too many lookups are running, this does nothing,
 * and the next request for the name tries again. */
static void begin(struct name *name, uint64_t now) {
    pthread_attr_t attributes;
    sigset_t all, before;
    pthread_t thread;

    if (name->is_running || resolver.n_running == LIMIT_RESOLVER_LOOKUPS) {
        return;
    }
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0);
    if (pthread_create(&thread, &attributes, run, name) == 0) {
        (void)pthread_setname_np(thread, "resolver");
        name->is_running = true;
        name->begun_ms = now;
        resolver.n_running++;
    }
    CHECK(pthread_attr_destroy(&attributes) == 0);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
}

/* --- queries --- */

/* Returns the cache slot for `host`. A new host takes the least recently used slot. The caller
 * holds the lock. */
static struct name *find(const char *host) {
    struct name *oldest = NULL;

    for (size_t i = 0; i < LIMIT_RESOLVER_NAMES; i++) {
        struct name *name = &resolver.names[i];
        if (strcmp(name->host, host) == 0) {
            return name;
        }
        if (!name->is_running && (oldest == NULL || name->used_ms < oldest->used_ms)) {
            oldest = name;
        }
    }
    CHECK(oldest != NULL);
    *oldest = (struct name){.is_running = false};
    (void)snprintf(oldest->host, sizeof(oldest->host), "%s", host);
    return oldest;
}

/* If a name server says that a name no longer exists, its cached addresses stay usable for a short
 * time, because service discovery removes and restores names as health checks fail and pass. */
static bool has_addresses(const struct name *name, uint64_t age_ms) {
    return name->addresses.n > 0 &&
           age_ms < (name->is_denied ? LIMIT_RESOLVER_RECENT_MS : LIMIT_RESOLVER_KEPT_MS);
}

/* The caller holds the lock. */
static enum errc ask(const char *host, unsigned patience_ms, struct resolved *ret,
                     struct err *err) {
    struct name *name = find(host);
    const uint64_t now = now_ms(), age_ms = now - name->found_ms;
    const bool has_failed =
        name->failed_ms != 0 && now - name->failed_ms < LIMIT_RESOLVER_FAILED_MS;
    const bool is_fresh = name->addresses.n > 0 && age_ms < LIMIT_RESOLVER_FRESH_MS;
    bool is_promising;

    name->used_ms = now;
    if (!is_fresh && !has_failed) {
        begin(name, now);
    }
    is_promising = name->is_running && now - name->begun_ms < patience_ms;
    if (is_fresh || (has_addresses(name, age_ms) && (age_ms < LIMIT_RESOLVER_RECENT_MS ||
                                                     name->failed_ms != 0 || !is_promising))) {
        *ret = name->addresses;
        return OK;
    }
    if (is_promising || (!name->is_running && !has_failed)) {
        return ERR_BUSY;
    }
    return err_set(err, ERR_UNAVAILABLE, "%s", has_failed ? gai_strerror(name->error) : silence);
}

/* Copies `host` without IPv6 brackets. Returns false if it is empty or too long. */
static bool read_host(const char *host, char out[LIMIT_ADDRESS + 1]) {
    const size_t len = strlen(host);
    const bool has_brackets = len > 2 && host[0] == '[' && host[len - 1] == ']';

    return len > 0 && len <= LIMIT_ADDRESS &&
           snprintf(out, LIMIT_ADDRESS + 1, "%.*s", (int)(has_brackets ? len - 2 : len),
                    has_brackets ? host + 1 : host) > 0;
}

enum errc resolver_ask(const char *host, unsigned patience_ms, struct resolved *ret,
                       struct err *err) {
    char bare[LIMIT_ADDRESS + 1];
    enum errc code;

    if (!read_host(host, bare)) {
        return err_set(err, ERR_UNAVAILABLE, "the name is empty or too long");
    }
    if (is_known_by_itself(bare, ret)) {
        return OK;
    }
    if (ends_in(bare, "invalid")) {
        return err_set(err, ERR_UNAVAILABLE, "%s", gai_strerror(EAI_NONAME));
    }
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    code = ask(bare, patience_ms, ret, err);
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return code;
}

void resolver_doubt(const char *host) {
    const uint64_t now = now_ms();

    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    for (size_t i = 0; i < LIMIT_RESOLVER_NAMES; i++) {
        struct name *name = &resolver.names[i];
        if (name->addresses.n > 0 && now >= name->begun_ms + LIMIT_RESOLVER_FAILED_MS &&
            strcmp(name->host, host) == 0) {
            begin(name, now);
        }
    }
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
}

/* Waits until a lookup ends or it is time to check for cancellation. The caller holds the lock. */
static void wait_for_news(uint64_t left_ms) {
    const uint64_t wait_ms = left_ms < LIMIT_CANCEL_LOOK_MS ? left_ms : LIMIT_CANCEL_LOOK_MS;
    const struct timespec until = world_deadline(wait_ms);

    (void)pthread_cond_clockwait(&resolver.changed, &resolver.lock, CLOCK_MONOTONIC, &until);
}

enum errc resolver_wait(const char *host, unsigned patience_ms, const atomic_bool *is_cancelled,
                        struct resolved *ret, struct err *err) {
    const uint64_t end_ms = now_ms() + patience_ms;
    enum errc code = resolver_ask(host, patience_ms, ret, err);
    char bare[LIMIT_ADDRESS + 1];

    if (code != ERR_BUSY) {
        return code;
    }
    CHECK(read_host(host, bare));
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    for (;;) {
        const uint64_t now = now_ms();

        /* The lookup may have begun later than this wait. At the deadline, the last known addresses
         * must be returned all the same. */
        code = ask(bare, now < end_ms ? patience_ms : 0, ret, err);
        if (code != ERR_BUSY) {
            break;
        }
        if (now >= end_ms || resolver.is_stopping ||
            (is_cancelled != NULL && atomic_load(is_cancelled))) {
            code = err_set(err, ERR_UNAVAILABLE, "%s", silence);
            break;
        }
        wait_for_news(end_ms - now);
    }
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return code;
}

static bool is_same(const union resolved_address *a, const union resolved_address *b) {
    if (a->any.sa_family != b->any.sa_family) {
        return false;
    }
    return a->any.sa_family == AF_INET ? a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr
                                       : IN6_ARE_ADDR_EQUAL(&a->v6.sin6_addr, &b->v6.sin6_addr) &&
                                             a->v6.sin6_scope_id == b->v6.sin6_scope_id;
}

static bool is_repeated(const struct resolved *found, size_t i) {
    for (size_t j = 0; j < i; j++) {
        if (is_same(&found->addresses[i], &found->addresses[j])) {
            return true;
        }
    }
    return false;
}

/* A hosts file may list an address twice, and binding a second socket to it would fail. */
static void drop_repeated(struct resolved *found) {
    size_t n = 0;

    for (size_t i = 0; i < found->n; i++) {
        if (!is_repeated(found, i)) {
            found->addresses[n++] = found->addresses[i];
        }
    }
    found->n = n;
}

static bool is_denied(const char *host) {
    char bare[LIMIT_ADDRESS + 1];
    bool is;

    if (!read_host(host, bare) || ends_in(bare, "invalid")) {
        return true;
    }
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    is = find(bare)->is_denied;
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return is;
}

enum errc resolver_listen(const char *host, struct resolved *ret, struct err *err) {
    struct err why;
    enum errc code;

    if (host[0] == '\0') {
        *ret = (struct resolved){.n = 2};
        ret->addresses[0].v4.sin_family = AF_INET;
        ret->addresses[1].v6.sin6_family = AF_INET6;
        return OK;
    }
    code = resolver_wait(host, LIMIT_LISTEN_NAME_MS, NULL, ret, &why);
    if (code == OK) {
        drop_repeated(ret);
        return OK;
    }
    return err_set(err, is_denied(host) ? ERR_INVALID_PARAMETER : code, "%s", why.message);
}

void resolver_set_stopping(bool is_stopping) {
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    resolver.is_stopping = is_stopping;
    CHECK(pthread_cond_broadcast(&resolver.changed) == 0);
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
}

/* --- watchers --- */

void resolver_watch(struct resolver_watcher *watcher) {
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    watcher->next = resolver.watchers;
    resolver.watchers = watcher;
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
}

void resolver_unwatch(struct resolver_watcher *watcher) {
    struct resolver_watcher **at = &resolver.watchers;

    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    while (*at != NULL && *at != watcher) {
        at = &(*at)->next;
    }
    if (*at != NULL) {
        *at = watcher->next;
    }
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
}

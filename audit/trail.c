#include "audit/trail.h"

#include "audit/batch.h"
#include "audit/files.h"
#include "audit/notice.h"
#include "audit/sinks.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/pause.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DATA_MAX = 512, NOTICE_MAX = 4096, RETIRED_MAX = 1000 };

/* A replaced sink is kept, because trail_is_working may still be reading it. */
struct retired_sink {
    struct retired_sink *next;
    struct sink *sink;
    bool is_closed;
};

struct trail {
    struct trail_options options;
    struct sink_owner owner;
    struct signer *signer;
    /* By METRIC_SINK_...; NULL if there is no such sink. The slots change under `lock`. */
    struct sink *_Atomic sinks[BATCH_SINKS];
    char *places[BATCH_SINKS];    /* owned; the address of each sink but the file, or NULL */
    struct retired_sink *retired; /* owned */
    size_t n_retired;
    pthread_t thread;
    bool has_thread;
    bool is_closed; /* its sinks are */

    pthread_mutex_t lock; /* of this paragraph */
    pthread_cond_t news;
    struct message *first, **last; /* entries that wait for a writer */
    size_t n_waiting;
    bool is_quick; /* a write is a copy into the system's memory, as a rule */
    bool has_writer;
    uint64_t n_turns; /* counts the writers that have finished */
    bool is_stopping;

    struct chain chain; /* the writer's */
    pthread_mutex_t head_lock;
    int head_fd;
    uint64_t head; /* sequence that it holds */
};

static unsigned list_sinks(const struct trail *trail, struct sink *out[BATCH_SINKS]) {
    unsigned n = 0;

    for (unsigned i = 0; i < BATCH_SINKS; i++) {
        out[n] = trail->sinks[i];
        n += out[n] != NULL ? 1 : 0;
    }
    return n;
}

/* ---- The head ---- */

/* A sink's thread, before those who wait are answered: a file that ends earlier than this was cut
 * off. */
static void on_taken(void *arg, const struct chain *chain) {
    struct trail *trail = arg;

    CHECK(pthread_mutex_lock(&trail->head_lock) == 0);
    if (chain->sequence > trail->head) {
        trail->head = chain->sequence;
        if (!audit_head_write(trail->head_fd, chain)) {
            LOG_DEBUG("audit.head", F_STR("error", strerrordesc_np(errno)));
        }
    }
    CHECK(pthread_mutex_unlock(&trail->head_lock) == 0);
}

/* ---- The writer ---- */

/* The events of an entry, one after another. False at the end. */
static bool next_event(const struct buf *events, size_t *at, const char **ret, size_t *ret_len) {
    const uint8_t *begin = events->data + *at;
    const uint8_t *end = *at < events->len ? memchr(begin, '\n', events->len - *at) : NULL;

    if (end == NULL) {
        return false;
    }
    *ret = (const char *)begin;
    *ret_len = (size_t)(end - begin);
    *at += *ret_len + 1;
    return true;
}

/* Is this entry the last one of its batch? A batch of several never passes LIMIT_AUDIT_TURN by more
 * than one entry. */
static bool ends_batch(const struct batch *batch, const struct audit_entry *entry) {
    return entry->message.next == NULL || batch->lines.len + entry->events.len >= LIMIT_AUDIT_TURN;
}

static void append_entry(struct trail *trail, struct batch *batch,
                         const struct audit_entry *entry) {
    const bool is_last = ends_batch(batch, entry);
    const char *event;
    size_t len, at = 0;

    while (next_event(&entry->events, &at, &event, &len)) {
        chain_append(&trail->chain, event, len,
                     is_last && at == entry->events.len ? trail->signer : NULL, &batch->lines);
    }
}

/* Of the next batch, where each entry has one event. */
static size_t expected_size(struct message *messages) {
    size_t size = CHAIN_SIGNATURE_ROOM;

    for (; messages != NULL && size < LIMIT_AUDIT_TURN; messages = messages->next) {
        size += CONTAINER_OF(messages, struct audit_entry, message)->events.len + CHAIN_ROOM;
    }
    return size;
}

/* One batch out of the first messages; returns the others. */
static struct message *write_batch(struct trail *trail, struct message *messages) {
    const struct chain before = trail->chain;
    struct sink *sinks[BATCH_SINKS];
    const unsigned n_sinks = list_sinks(trail, sinks);
    struct batch *batch = batch_new(n_sinks);
    struct message *last = messages, *rest;
    bool is_full = batch == NULL;

    if (batch != NULL) {
        buf_expect(&batch->lines, expected_size(messages));
    }
    while (!is_full) {
        const struct audit_entry *entry = CONTAINER_OF(last, struct audit_entry, message);
        is_full = ends_batch(batch, entry);
        append_entry(trail, batch, entry);
        last = is_full ? last : last->next;
    }
    rest = last->next;
    last->next = NULL;
    if (batch == NULL || batch->lines.failed) {
        trail->chain = before;
        entries_answer(messages, ERR_NO_MEMORY);
    } else {
        batch->first = before.sequence + 1;
        batch->chain = trail->chain;
        batch->wait = messages;
        batch->taken_cb = on_taken;
        batch->arg = trail;
        metric_add(METRIC_AUDIT_RECORDS, (int64_t)(trail->chain.sequence - before.sequence));
        metric_observe(METRIC_AUDIT_BATCH, trail->chain.sequence - before.sequence);
        for (unsigned i = 0; i < n_sinks; i++) {
            sink_push(sinks[i], batch);
        }
    }
    if (batch != NULL) {
        batch_release(batch);
    }
    return rest;
}

/* With the lock, which is let go meanwhile: the caller is the writer of all that wait. */
static void write_waiting(struct trail *trail) {
    struct message *messages = trail->first;

    trail->first = NULL;
    trail->last = &trail->first;
    trail->n_waiting = 0;
    trail->has_writer = true;
    CHECK(pthread_mutex_unlock(&trail->lock) == 0);
    while (messages != NULL) {
        messages = write_batch(trail, messages);
    }
    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    trail->has_writer = false;
    trail->n_turns++;
}

static bool is_due(const struct trail *trail) {
    return !trail->has_writer && (trail->first != NULL || trail->is_stopping);
}

static void *run(void *arg) {
    struct trail *trail = arg;

    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    while (!trail->is_stopping || trail->first != NULL || trail->has_writer) {
        if (is_due(trail)) {
            write_waiting(trail);
        } else {
            CHECK(pthread_cond_wait(&trail->news, &trail->lock) == 0);
        }
    }
    CHECK(pthread_mutex_unlock(&trail->lock) == 0);
    return NULL;
}

/* Lets go of the lock. What no writer will take is left to the trail's thread. */
static void leave(struct trail *trail) {
    if (is_due(trail)) {
        CHECK(pthread_cond_signal(&trail->news) == 0);
    }
    CHECK(pthread_mutex_unlock(&trail->lock) == 0);
}

/* ---- Entries ---- */

/* With the lock. */
static void enqueue(struct trail *trail, struct message *entry) {
    entry->next = NULL;
    *trail->last = entry;
    trail->last = &entry->next;
    trail->n_waiting++;
}

void trail_submit(struct trail *trail, struct message *entries, bool may_block) {
    enum errc refusal;

    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    refusal = trail->is_stopping ? ERR_UNAVAILABLE : ERR_BUSY;
    while (entries != NULL && !trail->is_stopping && trail->n_waiting < LIMIT_AUDIT_ENTRIES) {
        struct audit_entry *entry = CONTAINER_OF(entries, struct audit_entry, message);
        CHECK(entry->events.len > 0 && !entry->events.failed);
        entries = entries->next;
        enqueue(trail, &entry->message);
    }
    if (may_block && trail->is_quick && !trail->has_writer && !trail->is_stopping) {
        write_waiting(trail);
    }
    leave(trail);
    entries_answer(entries, refusal);
}

static void told(struct audit_entry *entry) {
    buf_fini(&entry->events);
    free(entry);
}

void trail_tell(struct trail *trail, struct buf *events) {
    struct audit_entry *entry = calloc(1, sizeof(*entry));

    if (entry == NULL || events->failed || events->len == 0) {
        LOG_ERROR("audit.untold", F_STR("error", "out of memory"));
        buf_fini(events);
        free(entry);
        return;
    }
    entry->events = *events;
    *events = (struct buf){.data = NULL};
    entry->done_cb = told;
    /* Without a bound: rare, and never a client's doing alone. */
    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    enqueue(trail, &entry->message);
    leave(trail);
}

static void tell_notice(struct trail *trail, const char *name, const char *data) {
    struct buf events;

    buf_init(&events, NOTICE_MAX);
    notice_write(&events, trail->options.world, trail->options.region, name, data);
    trail_tell(trail, &events);
}

/* On a sink's thread, as the next one. */
static void on_recovered(void *arg, const char *sink, uint64_t first, uint64_t last) {
    char data[DATA_MAX];

    (void)snprintf(data, sizeof(data),
                   "\"sink\":\"%s\",\"missingFrom\":%" PRIu64 ",\"missingTo\":%" PRIu64, sink,
                   first, last);
    tell_notice(arg, NOTICE_RECOVERED, data);
}

static void on_file_lost(void *arg) {
    LOG_ERROR(
        "audit.file_lost",
        F_STR("detail", "the audit file was deleted or moved, so the server starts a new file"));
    tell_notice(arg, NOTICE_LOST_FILE, "\"sink\":\"file\"");
}

void trail_note_renewal(struct trail *trail, const char *certificate) {
    char data[DATA_MAX];

    if (trail != NULL) {
        (void)snprintf(data, sizeof(data), "\"certificate\":\"%s\"", certificate);
        tell_notice(trail, NOTICE_RENEWED, data);
    }
}

bool trail_is_working(const struct trail *trail) {
    for (unsigned i = 0; i < BATCH_SINKS; i++) {
        struct sink *sink = trail->sinks[i];

        if (sink != NULL && sink_is_working(sink)) {
            return true;
        }
    }
    return false;
}

void trail_reopen(struct trail *trail) {
    struct sink *sinks[BATCH_SINKS];

    for (unsigned i = list_sinks(trail, sinks); i-- > 0;) {
        sink_reopen(sinks[i]);
    }
}

/* ---- Life ---- */

/* Returns once no writer can have the sinks from before the call. Returns false if a write hangs.
 */
static bool outlast_writer(struct trail *trail) {
    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    const uint64_t n_turns = trail->n_turns;

    for (int ms = 0; trail->has_writer && trail->n_turns == n_turns && ms < LIMIT_AUDIT_WAIT_MS;
         ms++) {
        CHECK(pthread_mutex_unlock(&trail->lock) == 0);
        pause_for(1, NULL);
        CHECK(pthread_mutex_lock(&trail->lock) == 0);
    }
    const bool is_over = !trail->has_writer || trail->n_turns != n_turns;

    CHECK(pthread_mutex_unlock(&trail->lock) == 0);
    return is_over;
}

static struct timespec closing_time(void) {
    struct timespec until;

    CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec += LIMIT_AUDIT_WAIT_MS / 1000;
    return until;
}

static void close_retired(struct retired_sink *retired) {
    const struct timespec until = closing_time();

    if (!retired->is_closed) {
        sink_finish(retired->sink);
        sink_close(retired->sink, &until);
        retired->is_closed = true;
    }
}

/* Returns once the entries that wait now have been passed to the sinks, or a write hangs. */
static void outlast_queue(struct trail *trail) {
    if (outlast_writer(trail)) {
        CHECK(pthread_mutex_lock(&trail->lock) == 0);
        if (!trail->has_writer && trail->first != NULL) {
            write_waiting(trail);
        }
        leave(trail);
        (void)outlast_writer(trail);
    }
}

/* Sends AuditSinkRetired before a sink is removed, so that its reader can tell this from an idle
 * node. */
static void tell_retirement(struct trail *trail, unsigned slot, bool is_replaced) {
    char data[DATA_MAX];

    (void)snprintf(data, sizeof(data), "\"sink\":\"%s\",\"reason\":\"%s\"",
                   slot == METRIC_SINK_HTTP ? "http" : "syslog",
                   is_replaced ? "replaced" : "removed");
    tell_notice(trail, NOTICE_RETIRED, data);
    outlast_queue(trail);
}

/* Takes `sink`, which may be NULL. The former sink gets a moment to send what it has queued. */
static void replace_sink(struct trail *trail, unsigned slot, struct sink *sink, const char *place) {
    struct sink *former = trail->sinks[slot], *file = trail->sinks[METRIC_SINK_FILE];

    if (former != NULL) {
        tell_retirement(trail, slot, sink != NULL);
    }
    if (sink != NULL && file != NULL) {
        sink_set_alone(file, false);
    }
    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    trail->is_quick = trail->is_quick && sink == NULL;
    trail->sinks[slot] = sink;
    CHECK(pthread_mutex_unlock(&trail->lock) == 0);
    free(trail->places[slot]);
    trail->places[slot] = place != NULL ? strdup(place) : NULL;
    if (former == NULL) {
        return;
    }
    struct retired_sink *retired = malloc(sizeof(*retired));

    CHECK(retired != NULL);
    *retired = (struct retired_sink){.next = trail->retired, .sink = former};
    trail->retired = retired;
    trail->n_retired++;
    if (outlast_writer(trail)) {
        close_retired(retired);
    }
}

/* New sinks come first, so that the trail is never without one. */
static enum errc set_sinks(struct trail *trail, const char *syslog, const char *http,
                           struct err *err) {
    const char *const places[BATCH_SINKS] = {
        [METRIC_SINK_SYSLOG] = syslog, [METRIC_SINK_HTTP] = http};

    if (trail->sinks[METRIC_SINK_FILE] == NULL && syslog == NULL && http == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "the audit trail has no sink");
    }
    if ((syslog != NULL && syslog_place_check(syslog, err) != OK) ||
        (http != NULL && http_sink_check(http, err) != OK)) {
        return ERR_INVALID_PARAMETER;
    }
    for (unsigned i = 0; i < BATCH_SINKS; i++) {
        if (places[i] == NULL ||
            (trail->places[i] != NULL && strcmp(places[i], trail->places[i]) == 0)) {
            continue;
        }
        struct sink *sink = (i == METRIC_SINK_HTTP ? http_sink_new : syslog_sink_new)(
            places[i], &trail->owner, err);

        if (sink == NULL) {
            return ERR_NO_MEMORY;
        }
        replace_sink(trail, i, sink, places[i]);
    }
    for (unsigned i = 0; i < BATCH_SINKS; i++) {
        if (i != METRIC_SINK_FILE && places[i] == NULL) {
            replace_sink(trail, i, NULL, NULL);
        }
    }
    return OK;
}

static enum errc add_sinks(struct trail *trail, struct err *err) {
    const struct trail_options *options = &trail->options;
    const struct file_sink_options file = {.path = options->file,
                                           .bytes = options->file_bytes,
                                           .files = options->files,
                                           .sync = options->sync,
                                           .lost_cb = on_file_lost,
                                           .arg = trail};

    if (options->file != NULL) {
        struct sink *sink = file_sink_new(&file, &trail->owner, err);

        if (sink == NULL) {
            return ERR_INVALID_PARAMETER;
        }
        sink_set_alone(sink, true);
        trail->sinks[METRIC_SINK_FILE] = sink;
        trail->is_quick = !options->sync;
    }
    return set_sinks(trail, options->syslog, options->http, err);
}

/* Where the chain goes on: behind whatever is known to be written. *ret_cut: the last record that
 * the file lacks at its end; 0: none. */
static enum errc find_end(struct trail *trail, uint64_t *ret_from, uint64_t *ret_cut,
                          struct err *err) {
    char path[AUDIT_PATH];
    struct chain file = {.sequence = 0}, head = {.sequence = 0};

    (void)snprintf(path, sizeof(path), "%s/head", trail->options.folder);
    if (!audit_head_read(path, &head) || head.node != trail->options.node) {
        head = (struct chain){.sequence = 0};
    }
    trail->head_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (trail->head_fd < 0) {
        return err_set(err, ERR_IO, "cannot open %s: %s", path, strerrordesc_np(errno));
    }
    if (trail->options.file != NULL) {
        audit_files_end(trail->options.file, &file);
        if (file.node != trail->options.node) {
            file = (struct chain){.sequence = 0};
        }
        *ret_from = file.sequence + 1;
        *ret_cut = head.sequence > file.sequence ? head.sequence : 0;
    }
    trail->head = head.sequence;
    trail->chain = head.sequence > file.sequence ? head : file;
    trail->chain.node = trail->options.node;
    return OK;
}

/* The first record of every run: who signs, and whether the file was found as it was left. */
static void tell_start(struct trail *trail, uint64_t from, uint64_t cut) {
    uint8_t key[SIGNER_PUBLIC];
    char text[2 * SIGNER_PUBLIC + 1];
    char data[DATA_MAX];
    int len;

    signer_public(trail->signer, key);
    hex_encode(key, sizeof(key), text);
    len = snprintf(data, sizeof(data), "\"release\":\"" REDOUBT_VERSION "\",\"publicKey\":\"%s\"",
                   text);
    if (cut != 0) {
        LOG_ERROR("audit.file_cut", F_U64("missing_from", from), F_U64("missing_to", cut),
                  F_STR("detail", "the audit file lacks records that this node has written"));
        (void)snprintf(data + len, sizeof(data) - (size_t)len,
                       ",\"sink\":\"file\",\"missingFrom\":%" PRIu64 ",\"missingTo\":%" PRIu64,
                       from, cut);
    }
    tell_notice(trail, NOTICE_STARTED, data);
}

/* A new sink needs the public key, which only the record of a start has. */
enum errc trail_set_sinks(struct trail *trail, const char *syslog, const char *http,
                          struct err *err) {
    const enum errc code =
        trail->n_retired < RETIRED_MAX
            ? set_sinks(trail, syslog, http, err)
            : err_set(err, ERR_LIMIT_EXCEEDED,
                      "the audit sinks have changed %d times: restart the server to change them "
                      "again",
                      RETIRED_MAX);

    if (code == OK) {
        tell_start(trail, 0, 0);
    }
    return code;
}

/* Of this node for good: made at its first start. */
static enum errc open_key(struct trail *trail, struct err *err) {
    char path[AUDIT_PATH];
    enum errc code = OK;

    (void)snprintf(path, sizeof(path), "%s/key", trail->options.folder);
    if (access(path, F_OK) != 0) {
        code = signer_create(path, err);
    }
    return code == OK ? signer_open(path, &trail->signer, err) : code;
}

enum errc trail_open(const struct trail_options *options, struct trail **ret, struct err *err) {
    struct trail *trail = calloc(1, sizeof(*trail));
    uint64_t from = 0, cut = 0;
    enum errc code;

    if (trail == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    trail->options = *options;
    trail->head_fd = -1;
    trail->owner =
        (struct sink_owner){.world = options->world, .recovered_cb = on_recovered, .arg = trail};
    CHECK(pthread_mutex_init(&trail->head_lock, NULL) == 0);
    CHECK(pthread_mutex_init(&trail->lock, NULL) == 0);
    CHECK(pthread_cond_init(&trail->news, NULL) == 0);
    trail->last = &trail->first;
    code = open_key(trail, err);
    if (code == OK) {
        code = find_end(trail, &from, &cut, err);
    }
    if (code == OK) {
        code = add_sinks(trail, err);
    }
    if (code != OK) {
        trail_free(trail);
        return code;
    }
    tell_start(trail, from, cut);
    CHECK(pthread_create(&trail->thread, NULL, run, trail) == 0);
    (void)pthread_setname_np(trail->thread, "audit");
    trail->has_thread = true;
    *ret = trail;
    return OK;
}

/* All at once: another machine that takes records slowly has as much time for the last ones as
 * calls wait for theirs, and one that is silent holds up the end no longer. */
static void close_sinks(struct trail *trail) {
    struct sink *sinks[BATCH_SINKS];
    const unsigned n_sinks = list_sinks(trail, sinks);

    for (unsigned i = 0; i < n_sinks; i++) {
        sink_finish(sinks[i]);
    }
    const struct timespec until = closing_time();

    for (unsigned i = 0; i < n_sinks; i++) {
        sink_close(sinks[i], &until);
    }
    for (struct retired_sink *retired = trail->retired; retired != NULL; retired = retired->next) {
        close_retired(retired);
    }
    trail->is_closed = true;
}

void trail_close(struct trail *trail) {
    if (trail == NULL || !trail->has_thread) {
        return;
    }
    CHECK(pthread_mutex_lock(&trail->lock) == 0);
    trail->is_stopping = true;
    leave(trail);
    CHECK(pthread_join(trail->thread, NULL) == 0);
    trail->has_thread = false;
    close_sinks(trail);
}

void trail_free(struct trail *trail) {
    if (trail == NULL) {
        return;
    }
    trail_close(trail);
    if (!trail->is_closed) {
        close_sinks(trail); /* it never ran */
    }
    for (unsigned i = 0; i < BATCH_SINKS; i++) {
        if (trail->sinks[i] != NULL) {
            sink_free(trail->sinks[i]);
        }
        free(trail->places[i]);
    }
    for (struct retired_sink *next; trail->retired != NULL; trail->retired = next) {
        next = trail->retired->next;
        sink_free(trail->retired->sink);
        free(trail->retired);
    }
    entries_answer(trail->first, ERR_UNAVAILABLE);
    signer_free(trail->signer);
    if (trail->head_fd >= 0) {
        (void)close(trail->head_fd);
    }
    CHECK(pthread_mutex_destroy(&trail->head_lock) == 0);
    CHECK(pthread_cond_destroy(&trail->news) == 0);
    CHECK(pthread_mutex_destroy(&trail->lock) == 0);
    free(trail);
}

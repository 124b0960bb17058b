#include "audit/trail.h"

#include "audit/batch.h"
#include "audit/files.h"
#include "audit/notice.h"
#include "audit/sinks.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DATA_MAX = 512, NOTICE_MAX = 4096 };

struct trail {
    struct trail_options options;
    struct sink_owner owner;
    struct signer *signer;
    struct sink *sinks[BATCH_SINKS];
    unsigned n_sinks;
    bool is_quick; /* a write is a copy into the system's memory, as a rule */
    pthread_t thread;
    bool has_thread;
    bool is_closed; /* its sinks are */

    pthread_mutex_t lock; /* of this paragraph */
    pthread_cond_t news;
    struct message *first, **last; /* entries that wait for a writer */
    size_t n_waiting;
    bool has_writer;
    bool is_stopping;

    struct chain chain; /* the writer's */
    pthread_mutex_t head_lock;
    int head_fd;
    uint64_t head; /* sequence that it holds */
};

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
    struct batch *batch = batch_new(trail->n_sinks);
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
        for (unsigned i = 0; i < trail->n_sinks; i++) {
            sink_push(trail->sinks[i], batch);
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

bool trail_is_working(const struct trail *trail) {
    for (unsigned i = 0; i < trail->n_sinks; i++) {
        if (sink_is_working(trail->sinks[i])) {
            return true;
        }
    }
    return false;
}

void trail_reopen(struct trail *trail) {
    for (unsigned i = 0; i < trail->n_sinks; i++) {
        sink_reopen(trail->sinks[i]);
    }
}

/* ---- Life ---- */

static enum errc add_sink(struct trail *trail, struct sink *sink) {
    if (sink == NULL) {
        return ERR_INVALID_PARAMETER;
    }
    trail->sinks[trail->n_sinks++] = sink;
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
    enum errc code = OK;

    if (options->file != NULL) {
        code = add_sink(trail, file_sink_new(&file, &trail->owner, err));
    }
    if (code == OK && options->syslog != NULL) {
        code = add_sink(trail, syslog_sink_new(options->syslog, &trail->owner, err));
    }
    if (code == OK && options->http != NULL) {
        code = add_sink(trail, http_sink_new(options->http, &trail->owner, err));
    }
    if (code == OK && trail->n_sinks == 1 && options->file != NULL) {
        sink_be_alone(trail->sinks[0]);
        trail->is_quick = !options->sync;
    }
    return code == OK && trail->n_sinks == 0
               ? err_set(err, ERR_INVALID_PARAMETER, "the audit trail has no sink")
               : code;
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
    struct timespec until;

    for (unsigned i = 0; i < trail->n_sinks; i++) {
        sink_finish(trail->sinks[i]);
    }
    CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec += LIMIT_AUDIT_WAIT_MS / 1000;
    for (unsigned i = 0; i < trail->n_sinks; i++) {
        sink_close(trail->sinks[i], &until);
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
    for (unsigned i = 0; i < trail->n_sinks; i++) {
        sink_free(trail->sinks[i]);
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

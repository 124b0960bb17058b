#include "backup/archive.h"

#include "backup/heartbeats.h"
#include "backup/manifest.h"
#include "backup/series.h"
#include "base/crashpoint.h"
#include "base/log.h"
#include "state/commands/entry_date.h"
#include "storage/engine/log_store.h"
#include "storage/view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct archive {
    struct repository *repository;
    struct engine *engine;
    uint32_t writer; /* random, so that segments of different leaders have different names */
    bool is_anew;    /* the next send must begin a new series */
    char series[NUMBERED_NAME];
    uint64_t sent;
    uint64_t quiet, quiet_bytes; /* the entries after `sent`, up to `quiet`, are heartbeats */
    /* The newest segment. When the segment grows, all of it is sent again. */
    struct buf segment;
    uint64_t first, last;
    uint8_t root[KEYRING_ROOT_ID]; /* the root key that was in force when the segment began */
    uint64_t written_ms;           /* monotonic time at which the target confirmed the last write */
    /* New segments are rate-limited by a leaky bucket. Each new segment moves this monotonic time
     * forward by LIMIT_SEGMENT_MS. The budget is used up while the time is more than `burst_ms` in
     * the future. */
    uint64_t paid_until_ms;
};

static void draw_writer(struct archive *archive) {
    world_random(repository_world(archive->repository), &archive->writer, sizeof(archive->writer));
}

struct archive *archive_new(struct repository *repository, struct engine *engine) {
    struct archive *archive = calloc(1, sizeof(*archive));

    if (archive != NULL) {
        archive->repository = repository;
        archive->engine = engine;
        draw_writer(archive);
        buf_init(&archive->segment, LIMIT_BACKUP_OBJECT);
    }
    return archive;
}

void archive_free(struct archive *archive) {
    if (archive != NULL) {
        buf_fini(&archive->segment);
        free(archive);
    }
}

const char *archive_series(const struct archive *archive) {
    return archive->series;
}

uint64_t archive_sent(const struct archive *archive) {
    return archive->sent;
}

void archive_begin_anew(struct archive *archive) {
    archive->series[0] = '\0';
    archive->is_anew = true;
}

struct comparison {
    const struct core_entry *theirs;
    bool is_same;
};

static bool compare_entry(void *arg, uint64_t index, const struct log_entry *entry) {
    struct comparison *comparison = arg;
    const struct core_entry *theirs = comparison->theirs;

    (void)index;
    comparison->is_same = entry->term == theirs->term && entry->type == theirs->type &&
                          entry->len == theirs->len &&
                          (entry->len == 0 || memcmp(entry->data, theirs->data, entry->len) == 0);
    return true;
}

/* Sets *ret to whether this node's log contains the last entry of `series`. If it does, Raft's log
 * matching property guarantees that the log and the series agree on all earlier entries. */
static enum errc follows(struct archive *archive, const char *series, bool *ret, struct err *err) {
    struct core_entry theirs;
    struct comparison comparison = {.theirs = &theirs};
    struct buf content;
    uint64_t index;
    enum errc code;

    buf_init(&content, LIMIT_BACKUP_OBJECT);
    code = series_last(archive->repository, series, &content, &theirs, &index, err);
    if (code == OK && index > 0) {
        code = log_store_read(archive->engine, index, index, compare_entry, &comparison, err);
    }
    buf_fini(&content);
    if (object_is_damaged(code)) {
        code = OK; /* an entry that cannot be read counts as a mismatch */
    }
    *ret = code == OK && comparison.is_same;
    archive->sent = *ret ? index : archive->sent;
    return code;
}

static bool know_entry(void *arg, uint64_t index, const struct log_entry *entry) {
    (void)index, (void)entry;
    *(bool *)arg = true;
    return true;
}

/* A new series starts with the last applied entry, if the log still has that entry. The next leader
 * compares the entry with its own log to decide whether it can continue the series. */
static void begin_series(struct archive *archive, uint64_t number, uint64_t applied) {
    const struct world *world = repository_world(archive->repository);
    bool is_there = false;
    struct err err;

    numbered_name(archive->series, number, world_wall_ms(world), world);
    if (log_store_read(archive->engine, applied, applied, know_entry, &is_there, &err) != OK) {
        is_there = false;
    }
    archive->sent = is_there ? applied - 1 : applied;
    archive->last = archive->first = 0;
    LOG_INFO("backup.series", F_STR("series", archive->series), F_U64("index", applied));
}

static enum errc find_series(struct archive *archive, uint64_t applied, bool may_follow,
                             struct err *err) {
    struct name_list list;
    bool is_ours = false;
    enum errc code = name_list_read(archive->repository, SERIES_FOLDER, &list, err);

    if (code == OK && list.n > 0 && may_follow) {
        code = follows(archive, list.names[list.n - 1], &is_ours, err);
    }
    if (code == OK && is_ours) {
        memcpy(archive->series, list.names[list.n - 1], NUMBERED_NAME);
    } else if (code == OK) {
        begin_series(archive, name_list_next(&list), applied);
    }
    name_list_free(&list);
    return code;
}

enum errc archive_find_series(struct repository *repository, struct engine *engine,
                              char ret[NUMBERED_NAME], struct err *err) {
    struct archive *archive = archive_new(repository, engine);
    struct name_list list = {.n = 0};
    uint64_t applied = 0;
    bool is_ours = false;
    enum errc code = archive != NULL ? engine_applied(archive->engine, &applied, err)
                                     : err_default(err, ERR_NO_MEMORY);

    if (code == OK) {
        code = name_list_read(repository, SERIES_FOLDER, &list, err);
    }
    if (code == OK && list.n > 0) {
        code = follows(archive, list.names[list.n - 1], &is_ours, err);
    }
    (void)snprintf(ret, NUMBERED_NAME, "%s",
                   is_ours && archive->sent <= applied ? list.names[list.n - 1] : "");
    name_list_free(&list);
    archive_free(archive);
    return code;
}

static bool add_entry(void *arg, uint64_t index, const struct log_entry *entry) {
    struct archive *archive = arg;
    const struct core_entry added = {.term = entry->term,
                                     .type = (enum core_entry_type)entry->type,
                                     .data = entry->data,
                                     .len = entry->len};

    segment_append(&archive->segment, &added,
                   added.type == CORE_COMMAND ? entry_date_ms(entry->data, entry->len) : 0);
    archive->last = index;
    return !archive->segment.failed && archive->segment.len < LIMIT_SEGMENT;
}

static uint64_t mono_ms(const struct archive *archive) {
    return world_mono_ms(repository_world(archive->repository));
}

static const uint64_t burst_ms = (uint64_t)(LIMIT_SEGMENT_BURST - 1) * LIMIT_SEGMENT_MS;

/* Returns whether to append the next entries to the newest segment instead of beginning a new one.
 * Entries are appended only while the rate limit allows no new segment. They are never appended
 * after a root key change: the whole segment would be encrypted with the new key, but older backups
 * must be restorable with the old key alone. */
static bool should_grow(const struct archive *archive) {
    uint8_t root[KEYRING_ROOT_ID];

    return archive->first != 0 && archive->segment.len < LIMIT_SEGMENT_SOFT &&
           archive->paid_until_ms > mono_ms(archive) + burst_ms &&
           repository_root_in_force(archive->repository, root) &&
           memcmp(root, archive->root, sizeof(root)) == 0;
}

uint64_t archive_wait_ms(const struct archive *archive) {
    const uint64_t free_ms = archive->written_ms + LIMIT_TARGET_REWRITE_MS;
    const uint64_t now_ms = mono_ms(archive);

    return now_ms < free_ms && should_grow(archive) ? free_ms - now_ms : 0;
}

static void begin_segment(struct archive *archive) {
    const uint64_t now_ms = mono_ms(archive);

    if (archive->paid_until_ms < now_ms) {
        archive->paid_until_ms = now_ms;
    }
    /* A segment that begins while the rate limit is already exceeded is not charged. */
    if (archive->paid_until_ms <= now_ms + burst_ms) {
        archive->paid_until_ms += LIMIT_SEGMENT_MS;
    }
    archive->first = archive->sent + 1;
    archive->last = archive->sent;
    (void)!repository_root_in_force(archive->repository, archive->root);
    segment_begin(&archive->segment, archive->first);
}

/* A write that failed or timed out may still reach the target later, and would overwrite any newer
 * version of the segment. After a failure or a retry, the segment therefore stops growing. */
static enum errc put_segment(struct archive *archive, struct err *err) {
    const uint64_t retries = repository_put_retries(archive->repository);
    char name[TARGET_NAME];
    enum errc code;

    segment_object(name, archive->series, archive->first, archive->writer);
    code = repository_put(archive->repository, name, &archive->segment, err);
    archive->written_ms = mono_ms(archive);
    if (code != OK || repository_put_retries(archive->repository) != retries) {
        archive->first = 0;
    }
    if (code != OK) { /* a new writer id keeps the next segment from reusing this name */
        draw_writer(archive);
        return code;
    }
    CRASHPOINT(BACKUP_LOG_SENT);
    archive->sent = archive->last;
    return OK;
}

static enum errc send_segment(struct archive *archive, uint64_t applied, struct err *err) {
    enum errc code;

    if (!should_grow(archive) || archive_wait_ms(archive) > 0) {
        begin_segment(archive);
    }
    code = log_store_read(archive->engine, archive->last + 1, applied, add_entry, archive, err);
    if (code == ERR_RESOURCE_NOT_FOUND && archive->last > archive->sent) {
        code = OK; /* send the entries that were read before the first missing one */
    }
    if (archive->segment.failed) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        archive->first = 0; /* the next attempt begins a new segment */
        return code;
    }
    return put_segment(archive, err);
}

static bool pass_heartbeat(void *arg, uint64_t index, const struct log_entry *entry) {
    struct archive *archive = arg;

    if (entry->type != CORE_COMMAND || archive->quiet_bytes >= LIMIT_HEARTBEATS_WAITING ||
        !entry_has_only_heartbeats(entry->data, entry->len)) {
        return false;
    }
    archive->quiet = index;
    archive->quiet_bytes += entry->len;
    return true;
}

bool archive_may_wait(struct archive *archive, uint64_t *ret_through) {
    uint64_t applied = 0;
    struct err ignored;

    if (archive->series[0] == '\0' || engine_applied(archive->engine, &applied, &ignored) != OK) {
        return false;
    }
    if (archive->quiet <= archive->sent) {
        archive->quiet = archive->sent;
        archive->quiet_bytes = 0;
    }
    const bool is_read =
        archive->quiet >= applied || log_store_read(archive->engine, archive->quiet + 1, applied,
                                                    pass_heartbeat, archive, &ignored) == OK;

    *ret_through = archive->quiet;
    return is_read && archive->quiet >= applied;
}

enum errc archive_send(struct archive *archive, struct err *err) {
    uint64_t applied = 0;
    enum errc code = engine_applied(archive->engine, &applied, err);

    if (code == OK && archive->series[0] == '\0') {
        code = find_series(archive, applied, !archive->is_anew, err);
        archive->is_anew = archive->is_anew && code != OK;
    }
    while (code == OK && archive->sent < applied) {
        code = send_segment(archive, applied, err);
        /* The log was compacted before these entries were sent, so begin a new series. */
        if (code == ERR_RESOURCE_NOT_FOUND) {
            code = find_series(archive, applied, false, err);
        }
    }
    return code;
}

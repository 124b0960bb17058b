#include "backup/replay.h"

#include "backup/choice.h"
#include "backup/series.h"
#include "backup/successor.h"
#include "base/iso_time.h"
#include "state/commands/command.h"
#include "state/commands/entry_date.h"
#include "state/fsm.h"

#include <stdio.h>

struct replay {
    const struct rebuild_options *options;
    const char *series; /* the backup's series */
    struct fsm *fsm;
    struct rebuilt *ret;
    uint64_t surely; /* entries up to this index are applied regardless of their dates */
    bool is_newer;   /* the next entry needs a newer release */
};

static void drop_result(void *arg, uint64_t index, unsigned place, Redoubt__Result *result) {
    (void)arg, (void)index, (void)place;
    command_result_free(result);
}

static void ignore_dirty(void *arg, const char *region) {
    (void)arg, (void)region;
}

/* Returns true if the entry imports the deletion or deactivation of an access key that another
 * region made after `at_ms`. The entry's own date cannot show this. A DIRECTORY_MERGE has no date,
 * and may share its entry with older heartbeats, whose date the entry then has. */
static bool merges_later_change(const struct core_entry *entry, int64_t at_ms) {
    return entry->type == CORE_COMMAND && entry_merged_ms(entry->data, entry->len) > at_ms;
}

static bool is_wanted(const struct replay *replay, const struct series_part *part, size_t at) {
    const struct rebuild_options *options = replay->options;
    const uint64_t index = part->first + at;
    const bool is_later = part->dates_ms[at] > options->at_ms ||
                          merges_later_change(&part->entries[at], options->at_ms);

    return (!is_later || index <= replay->surely) &&
           (options->until_index == 0 || index <= options->until_index);
}

static size_t apply_part(void *arg, const struct series_part *part) {
    static const struct fsm_callbacks callbacks = {.result = drop_result, .dirty = ignore_dirty};
    struct replay *replay = arg;
    struct rebuild_progress *progress = replay->options->progress;
    struct rebuilt *ret = replay->ret;
    struct err ignored;
    size_t n = 0;

    if (rebuild_may_go_on(replay->options, &ignored) != OK) {
        return 0;
    }
    while (n < part->n && !replay->is_newer && is_wanted(replay, part, n)) {
        const struct core_entry *entry = &part->entries[n];
        replay->is_newer =
            entry->type == CORE_COMMAND && !entry_is_of_this_release(entry->data, entry->len);
        if (!replay->is_newer) {
            ret->moment_ms = part->dates_ms[n] != 0 ? part->dates_ms[n] : ret->moment_ms;
            ret->term = entry->term;
            n++;
        }
    }
    if (n > 0) {
        fsm_apply(replay->fsm, part->first, part->entries, n, &callbacks);
    }
    if (n > 0 && progress != NULL) {
        atomic_store(&progress->moment_ms, ret->moment_ms);
    }
    ret->is_exact = n < part->n;
    return n;
}

/* Decides whether a missing or unreadable segment makes the restore fail. Returns OK if the entries
 * already applied cover the requested time. Otherwise the error names the last time that can be
 * restored. */
static enum errc judge_gap(const struct replay *replay, uint64_t next, enum errc code,
                           struct err *err) {
    const struct rebuild_options *options = replay->options;
    const int64_t moment_ms = replay->ret->moment_ms;
    char moment[ISO_TIME];
    struct err why = *err;

    if (!object_is_damaged(code)) {
        return code;
    }
    if (options->at_ms <= moment_ms || options->at_ms <= replay->ret->backup_ms ||
        (options->until_index > 0 && next > options->until_index)) {
        return OK;
    }
    if (backup_follows(options->repository, options->at_ms, replay->series, next - 1)) {
        replay->ret->is_exact = true;
        return OK;
    }
    iso_time_ms(moment_ms, moment);
    return err_set(err, code, "%s. The region can be restored up to %s", why.message, moment);
}

static enum errc tell_newer(const struct replay *replay, struct err *err) {
    char moment[ISO_TIME];

    iso_time_ms(replay->ret->moment_ms, moment);
    return err_set(err, ERR_LEVEL,
                   "the log after backup %s was written by a newer release. Install the release "
                   "that the region was running. This release can restore only up to %s",
                   replay->ret->backup, moment);
}

static enum errc play_series(struct replay *replay, const char *series, struct err *err) {
    uint64_t next = 0;
    enum errc code = series_read(replay->options->repository, series, fsm_applied(replay->fsm) + 1,
                                 apply_part, replay, &next, err);

    if (replay->is_newer) {
        return tell_newer(replay, err);
    }
    return code == OK ? OK : judge_gap(replay, next, code, err);
}

/* Entries that a leader writes while its clock is ahead carry future dates, although they precede
 * entries with correct dates. The replay must not stop at such an entry. */

enum { JUMP_MS = 60 * 1000 }; /* a larger step between dates may be a clock jump */

struct return_of_clock {
    int64_t at_ms;
    int64_t last_ms; /* the date of the last entry that was scanned; 0: there was none */
    /* Bounds the scan for an entry dated at or before `at_ms`. The initial value is `at_ms` minus
     * the date of the last applied entry. The time between consecutive entries is subtracted from
     * it. Once it is used up, the true time has passed `at_ms`, and the scan ends. */
    int64_t left_ms;
    uint64_t index; /* the first scanned entry that is dated at or before `at_ms`, or 0 */
};

static size_t find_return(void *arg, const struct series_part *part) {
    struct return_of_clock *found = arg;

    for (size_t i = 0; i < part->n; i++) {
        const int64_t date_ms = part->dates_ms[i];
        const int64_t step_ms = date_ms - found->last_ms;
        if (date_ms == 0 ||
            (date_ms <= found->at_ms && merges_later_change(&part->entries[i], found->at_ms))) {
            continue;
        }
        if (date_ms <= found->at_ms) {
            found->index = part->first + i;
            return i;
        }
        if (found->last_ms == 0 && date_ms <= found->at_ms + JUMP_MS) {
            return i; /* the usual case: the clock did not jump */
        }
        if (found->last_ms != 0) { /* cap the step: a large one may be a clock jump */
            found->left_ms -= step_ms > JUMP_MS ? JUMP_MS : step_ms < -JUMP_MS ? 0 : step_ms;
        }
        if (found->left_ms < -JUMP_MS) {
            return i;
        }
        found->last_ms = date_ms;
    }
    return part->n;
}

/* The replay has stopped at an entry dated after the requested time. If a later entry is dated at
 * or before the requested time, a clock was ahead, in the leader or in the region of a merged
 * record. In that case, continue the replay up to and including the later entry. */
static enum errc pass_jumps(struct replay *replay, const char *series, struct err *err) {
    const int64_t at_ms = replay->options->at_ms;
    struct return_of_clock found = {.index = 1};
    enum errc code = OK;

    while (code == OK && replay->ret->is_exact && found.index > 0 &&
           replay->options->until_index == 0) {
        uint64_t next;
        found = (struct return_of_clock){.at_ms = at_ms, .left_ms = at_ms - replay->ret->moment_ms};
        code = series_read(replay->options->repository, series, fsm_applied(replay->fsm) + 1,
                           find_return, &found, &next, err);
        /* The restore does not need the entries that this scan reads, so an unreadable segment only
         * ends the scan. */
        code = object_is_unreadable(code) ? OK : code;
        if (code == OK && found.index > 0) {
            replay->surely = found.index;
            code = play_series(replay, series, err);
        }
    }
    return code;
}

/* Replays the series and its successors, until the requested time or the end of the log. */
static enum errc play_all(struct replay *replay, const char *first, struct err *err) {
    char series[NUMBERED_NAME];
    uint64_t before = 0;
    bool goes_on = true;
    enum errc code = OK;

    (void)snprintf(series, sizeof(series), "%s", first);
    while (code == OK && goes_on) {
        code = play_series(replay, series, err);
        if (code == OK) {
            code = pass_jumps(replay, series, err);
        }
        goes_on = code == OK && !replay->ret->is_exact && fsm_applied(replay->fsm) > before;
        before = fsm_applied(replay->fsm);
        if (goes_on) {
            code = series_successor(replay->options->repository, before, series, &goes_on, err);
        }
    }
    return code;
}

enum errc log_replay(const struct rebuild_options *options, const char *series, struct rebuilt *ret,
                     struct err *err) {
    struct replay replay = {.options = options, .series = series, .ret = ret};
    enum errc code = fsm_open(ret->engine, options->region, &replay.fsm, err);

    if (code == OK && series != NULL && series[0] != '\0') {
        code = play_all(&replay, series, err);
    }
    if (code == OK) {
        code = rebuild_may_go_on(options, err);
    }
    if (code == OK) {
        ret->index = fsm_applied(replay.fsm);
    }
    fsm_close(replay.fsm);
    return code;
}

#include "backup/history.h"

#include "backup/series.h"
#include "state/commands/entry_date.h"

#include <stdio.h>
#include <string.h>

enum { LOOKS = 8 }; /* how many entries are searched backwards for a date */

/* The result of reading one backup's manifest. Consecutive backups with the same `code` and
 * `series` form a span. */
struct point {
    enum errc code;
    char series[NUMBERED_NAME];
    uint64_t term;
};

static enum errc look(struct repository *repository, const struct history *history, size_t at,
                      struct point *ret, struct err *err) {
    Redoubt__Backup *backup = NULL;

    *ret =
        (struct point){.code = backup_read(repository, history->backups.names[at], &backup, err)};
    if (ret->code != OK) {
        return object_is_unreadable(ret->code) ? OK : ret->code;
    }
    (void)snprintf(ret->series, sizeof(ret->series), "%s",
                   backup->series != NULL ? backup->series : "");
    ret->term = backup->term;
    redoubt__backup__free_unpacked(backup, NULL);
    return OK;
}

static bool is_same(const struct point *left, const struct point *right) {
    return left->code == right->code && strcmp(left->series, right->series) == 0;
}

/* Finds the span's last backup by binary search, since a series' backups are consecutive. */
static enum errc find_last(struct repository *repository, const struct history *history,
                           const struct point *first, size_t at, size_t *ret, struct err *err) {
    size_t last = at, other = history->backups.n;
    struct point point;
    enum errc code = OK;

    while (code == OK && other - last > 1) {
        /* Try the newest backup first, because usually all backups belong to one series. */
        const size_t middle = other == history->backups.n ? other - 1 : last + (other - last) / 2;
        code = look(repository, history, middle, &point, err);
        if (code == OK && is_same(first, &point)) {
            last = middle;
        } else {
            other = middle;
        }
    }
    *ret = last;
    return code;
}

struct last {
    int64_t date_ms;
    uint64_t term;
};

static size_t note_last(void *arg, const struct series_part *part) {
    struct last *last = arg;

    for (size_t i = 0; i < part->n; i++) {
        last->date_ms = part->dates_ms[i] > last->date_ms ? part->dates_ms[i] : last->date_ms;
        last->term = part->entries[i].term;
    }
    return part->n;
}

static void extend(struct history *history, int64_t date_ms, uint64_t term) {
    history->last_ms = date_ms > history->last_ms ? date_ms : history->last_ms;
    history->term = term > history->term ? term : history->term;
}

/* Updates `history->last_ms` and `history->term` from the last entry of `series`, if its values are
 * higher. If that entry has no date, the nearest earlier entry with a date is used. */
static enum errc find_end(struct repository *repository, const char *series,
                          struct history *history, struct err *err) {
    struct last last = {.date_ms = 0};
    struct core_entry entry;
    struct buf content;
    uint64_t index = 0, next;
    enum errc code;

    buf_init(&content, LIMIT_BACKUP_OBJECT);
    code = series_last(repository, series, &content, &entry, &index, err);
    if (code == OK && index > 0) {
        last.term = entry.term;
        last.date_ms = entry.type == CORE_COMMAND ? entry_date_ms(entry.data, entry.len) : 0;
    }
    buf_fini(&content);
    for (int i = 1; code == OK && last.date_ms == 0 && i < LOOKS && index > (uint64_t)i; i++) {
        code = series_read(repository, series, index - (uint64_t)i, note_last, &last, &next, err);
    }
    extend(history, last.date_ms, last.term);
    return object_is_unreadable(code) ? OK : code;
}

static enum errc add_span(struct repository *repository, struct history *history, size_t *at,
                          struct err *err) {
    struct point first;
    size_t last = *at;
    enum errc code = look(repository, history, *at, &first, err);
    struct point point = first;

    if (code == OK) {
        code = find_last(repository, history, &first, *at, &last, err);
    }
    if (code == OK && last > *at) {
        code = look(repository, history, last, &point, err);
    }
    *at = last + 1;
    extend(history, numbered_name_ms(history->backups.names[last]), point.term);
    return code == OK && first.series[0] != '\0' ? find_end(repository, first.series, history, err)
                                                 : code;
}

enum errc history_read(struct repository *repository, struct history *ret, struct err *err) {
    size_t next = 0;
    enum errc code;

    *ret = (struct history){.last_ms = 0};
    code = name_list_read(repository, BACKUPS_FOLDER, &ret->backups, err);
    while (code == OK && next < ret->backups.n) {
        code = add_span(repository, ret, &next, err);
    }
    return code;
}

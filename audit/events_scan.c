#include "audit/events_scan.h"

#include "audit/recent.h"
#include "base/metrics.h"
#include "base/wipe.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TURN_LINES = 2000,
    TURN_US = 3000,
    OLDER_LINES = 500, /* with `by_time`, stop after this many lines in a row are too old */
};

struct events_scan {
    struct events_scan_options options;
    struct audit_recent *recent; /* owned; NULL if the cursor's file no longer exists */
    struct events_part part;
    size_t bytes;
    bool is_full;
    struct event last; /* the time and id of the last record that was read */
    size_t n_older;
};

static void fail(struct events_scan *scan, const char *why) {
    (void)snprintf(scan->part.failure, sizeof(scan->part.failure), "%s", why);
}

static void write_position(struct audit_position position, char out[EVENTS_CURSOR]) {
    (void)snprintf(out, EVENTS_CURSOR, "%c%08" PRIx32 "%" PRIx64, EVENTS_POSITION, position.file,
                   position.offset);
}

static bool read_position(const char *cursor, struct audit_position *ret) {
    enum { FILE_DIGITS = 8, OFFSET_DIGITS = 15 };
    const size_t len = strspn(cursor + 1, "0123456789abcdef");
    char file[FILE_DIGITS + 1];

    if (len <= FILE_DIGITS || len > FILE_DIGITS + OFFSET_DIGITS || cursor[1 + len] != '\0') {
        return false;
    }
    (void)snprintf(file, sizeof(file), "%.*s", FILE_DIGITS, cursor + 1);
    ret->file = (uint32_t)strtoul(file, NULL, 16);
    ret->offset = strtoull(cursor + 1 + FILE_DIGITS, NULL, 16);
    return true;
}

/* Copies the JSON string that follows `mark` in the line. A substring search is much cheaper than
 * parsing, and is safe for members that occur exactly once in every record. */
static bool find_text(const struct audit_line *line, const char *mark, char *out, size_t size) {
    const char *at = memmem(line->text, line->len, mark, strlen(mark));
    const char *text = at != NULL ? at + strlen(mark) : NULL;
    const char *end = text != NULL ? strchr(text, '"') : NULL;

    return end != NULL && snprintf(out, size, "%.*s", (int)(end - text), text) < (int)size;
}

/* Returns false if the line does not match the search, or if memory runs out. */
static bool copy_if_wanted(struct events_scan *scan, const struct audit_line *line,
                           struct event *ret) {
    struct search_row row;

    if (!search_time_fits(&scan->options.terms, scan->last.time) ||
        !search_line(&scan->options.terms, line, &row)) {
        return false;
    }
    *ret = scan->last;
    ret->record = wipe_strdup(line->text);
    if (ret->record == NULL) {
        fail(scan, "the node ran out of memory");
    }
    return ret->record != NULL;
}

/* --- scanning in file order --- */

static void append(struct events_scan *scan, const struct audit_line *line) {
    struct events_part *part = &scan->part;
    struct audit_position end = audit_recent_position(scan->recent);
    struct event event;

    if (!copy_if_wanted(scan, line, &event)) {
        return;
    }
    end.offset += line->len;
    write_position(end, event.cursor);
    if (part->n == EVENTS_MAX || (part->n > 0 && scan->bytes + line->len > EVENTS_BYTES)) {
        memcpy(part->next, event.cursor, sizeof(part->next));
        scan->is_full = true;
        wipe_free(event.record);
        return;
    }
    part->events[part->n++] = event;
    scan->bytes += line->len;
}

/* --- scanning by time and id, for former releases --- */

static int order(const struct event *a, const struct event *b) {
    const int by_time = strcmp(a->time, b->time);

    return by_time != 0 ? by_time : strcmp(a->id, b->id);
}

static void drop_last(struct events_scan *scan) {
    struct event *last = &scan->part.events[--scan->part.n];

    scan->bytes -= strlen(last->record);
    wipe_free(last->record);
}

static bool is_beyond_cursor(const struct events_scan *scan, const struct event *event) {
    char place[EVENTS_CURSOR];

    return scan->options.cursor[0] == '\0' ||
           strcmp(event_time_cursor(event, place), scan->options.cursor) < 0;
}

/* Returns a dummy event that sorts after all records with the same timestamp as the last record
 * read. Records within one second sort by their random ids and not in file order, so a scan that
 * stops early must leave that whole second to the next page. */
static struct event end_of_second(const struct events_scan *scan) {
    struct event end = {.id = "z"};

    memcpy(end.time, scan->last.time, sizeof(end.time));
    return end;
}

/* Returns whether the scan has got past the cursor that it started from. The scan must not stop
 * before then, or the client would request the same page forever. */
static bool has_advanced(const struct events_scan *scan) {
    const struct event end = end_of_second(scan);

    return !scan->options.by_time || (end.time[0] != '\0' && is_beyond_cursor(scan, &end));
}

/* Inserts the line's event into scan->part, newest first. On overflow, drops the oldest event. */
static void insert(struct events_scan *scan, const struct audit_line *line) {
    struct events_part *part = &scan->part;
    size_t at = part->n;
    struct event event;

    if (scan->is_full && order(&scan->last, &part->events[part->n - 1]) < 0) {
        scan->n_older += strcmp(scan->last.time, part->events[part->n - 1].time) < 0;
        return;
    }
    scan->n_older = 0;
    if (!is_beyond_cursor(scan, &scan->last) || !copy_if_wanted(scan, line, &event)) {
        return;
    }
    while (at > 0 && order(&event, &part->events[at - 1]) > 0) {
        at--;
    }
    memmove(&part->events[at + 1], &part->events[at], (part->n - at) * sizeof(event));
    part->events[at] = event;
    part->n++;
    scan->bytes += strlen(event.record);
    while (part->n > EVENTS_MAX || (part->n > 1 && scan->bytes > EVENTS_BYTES)) {
        drop_last(scan);
        scan->is_full = true;
    }
    scan->is_full = scan->is_full || part->n == EVENTS_MAX;
}

static void end_by_time(struct events_scan *scan, bool is_at_beginning) {
    struct events_part *part = &scan->part;
    const struct event end = end_of_second(scan);

    if (scan->is_full && (is_at_beginning || order(&part->events[part->n - 1], &end) > 0)) {
        (void)event_time_cursor(&part->events[part->n - 1], part->next);
    } else if (!is_at_beginning) {
        (void)event_time_cursor(&end, part->next);
        while (part->n > 0 && order(&end, &part->events[part->n - 1]) > 0) {
            drop_last(scan);
        }
    }
}

static void end_part(struct events_scan *scan, bool is_at_beginning) {
    if (audit_recent_has_failed(scan->recent)) {
        fail(scan, "a file of the node's audit trail cannot be read");
    }
    if (scan->options.by_time) {
        end_by_time(scan, is_at_beginning);
    } else if (!is_at_beginning) {
        memcpy(scan->part.reached, scan->last.time, sizeof(scan->part.reached));
        if (!scan->is_full) {
            write_position(audit_recent_position(scan->recent), scan->part.next);
        }
    }
}

static void read_line(struct events_scan *scan, const struct audit_line *line) {
    struct event seen = {.record = NULL};

    if (!find_text(line, "\"eventTime\":\"", seen.time, sizeof(seen.time)) ||
        !find_text(line, "\"eventID\":\"", seen.id, sizeof(seen.id))) {
        return;
    }
    scan->last = seen;
    if (scan->options.by_time) {
        insert(scan, line);
    } else {
        append(scan, line);
    }
}

bool events_scan_turn(struct events_scan *scan, bool is_late) {
    const bool by_time = scan->options.by_time;
    const uint64_t began_us = metric_clock_us();
    struct audit_line line;
    unsigned n = 0;

    if (scan->recent == NULL) {
        return true;
    }
    do {
        if (!audit_recent_line(scan->recent, &line)) {
            end_part(scan, true);
            return true;
        }
        read_line(scan, &line);
        if (by_time ? scan->n_older == OLDER_LINES : scan->is_full) {
            end_part(scan, false);
            return true;
        }
    } while (++n < TURN_LINES && metric_clock_us() - began_us < TURN_US);
    if (is_late && has_advanced(scan)) {
        end_part(scan, false);
        return true;
    }
    return false;
}

struct events_scan *events_scan_new(const struct events_scan_options *options) {
    struct events_scan *scan = calloc(1, sizeof(*scan));
    struct audit_position position;

    if (scan == NULL) {
        return NULL;
    }
    scan->options = *options;
    scan->recent = audit_recent_new(options->path, options->files);
    scan->part.events = calloc(EVENTS_MAX + 1, sizeof(*scan->part.events));
    if (scan->recent == NULL || scan->part.events == NULL) {
        events_scan_free(scan);
        return NULL;
    }
    if (!options->by_time && options->cursor[0] != '\0' &&
        !(read_position(options->cursor, &position) && audit_recent_seek(scan->recent, position))) {
        fail(scan, "the audit file in which the previous page ended was deleted or cannot be read");
        audit_recent_free(scan->recent);
        scan->recent = NULL;
    }
    return scan;
}

void events_scan_take(struct events_scan *scan, struct events_part *ret) {
    *ret = scan->part;
    scan->part = (struct events_part){.events = NULL};
}

void events_scan_free(struct events_scan *scan) {
    if (scan != NULL) {
        audit_recent_free(scan->recent);
        events_free(scan->part.events, scan->part.n);
        free(scan);
    }
}

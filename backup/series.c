#include "backup/series.h"

#include "base/bytes.h"
#include "base/crashpoint.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* FORMAT.md describes the layout of a segment. */
enum { SEGMENT_HEAD = 8, ENTRY_HEAD = 21, ENTRIES_AT_ONCE = 512, LOOK_BACK = 8, AHEAD = 3 };

void segment_object(char out[TARGET_NAME], const char *series, uint64_t first, uint32_t writer) {
    (void)snprintf(out, TARGET_NAME, SERIES_FOLDER "%s/%016" PRIx64 "-%08" PRIx32, series, first,
                   writer);
}

void segment_begin(struct buf *segment, uint64_t first) {
    buf_reset(segment);
    buf_append_le64(segment, first);
}

void segment_append(struct buf *segment, const struct core_entry *entry, int64_t date_ms) {
    buf_append_le64(segment, entry->term);
    buf_append_le64(segment, (uint64_t)date_ms);
    buf_append_le32(segment, (uint32_t)entry->len);
    buf_append_u8(segment, (uint8_t)entry->type);
    buf_append(segment, entry->data, entry->len);
}

enum segment_state { SEGMENT_NEW, SEGMENT_READ, SEGMENT_BAD };

/* One writer's segments have no gaps: each segment begins where the previous one ends. */
struct segment {
    char name[TARGET_NAME];
    uint64_t first;
    uint64_t until;        /* the start of this writer's next segment, or UINT64_MAX */
    uint64_t needed_until; /* see struct series_segment */
    uint32_t writer;
    enum segment_state state;
    enum errc code; /* why a SEGMENT_BAD could not be read */
};

struct segments {
    const char *folder;
    struct segment *items; /* in order of `first` */
    size_t n, room;
    bool failed;
};

static bool keep_segment(void *arg, const char *name) {
    struct segments *segments = arg;
    struct segment *segment;
    uint64_t first, writer;
    char *end, *end_of_all;

    first = strtoull(name, &end, 16);
    if (end - name != 16 || *end != '-') {
        return true;
    }
    writer = strtoull(end + 1, &end_of_all, 16);
    if (end_of_all - end != 9 || *end_of_all != '\0') {
        return true;
    }
    if (segments->n == segments->room) {
        const size_t room = segments->room > 0 ? 2 * segments->room : 64;
        void *items = reallocarray(segments->items, room, sizeof(*segments->items));
        segments->failed = items == NULL;
        if (items == NULL) {
            return false;
        }
        segments->items = items;
        segments->room = room;
    }
    segment = &segments->items[segments->n++];
    *segment = (struct segment){.first = first, .until = UINT64_MAX, .writer = (uint32_t)writer};
    (void)snprintf(segment->name, sizeof(segment->name), "%s%s", segments->folder, name);
    return true;
}

/* Sets `until` and `needed_until`. The inner loop is short, because the next segment usually has
 * the same writer. */
static void find_ends(struct segments *segments) {
    uint64_t later_first = UINT64_MAX;

    for (size_t i = segments->n; i-- > 0;) {
        struct segment *segment = &segments->items[i];
        if (i + 1 < segments->n && segments->items[i + 1].first > segment->first) {
            later_first = segments->items[i + 1].first;
        }
        for (size_t j = i + 1; j < segments->n && segment->until == UINT64_MAX; j++) {
            if (segments->items[j].writer == segment->writer) {
                segment->until = segments->items[j].first;
            }
        }
        segment->needed_until = segment->until != UINT64_MAX ? segment->until : later_first;
    }
}

static bool is_needed(const struct segment *segment, uint64_t from, uint64_t to) {
    return segment->first <= to && segment->needed_until > from;
}

static enum errc list_segments(struct repository *repository, const char *series,
                               struct segments *ret, struct err *err) {
    char folder[TARGET_NAME];
    enum errc code;

    (void)snprintf(folder, sizeof(folder), SERIES_FOLDER "%s/", series);
    *ret = (struct segments){.folder = folder};
    code = repository_list(repository, folder, keep_segment, ret, err);
    ret->folder = NULL;
    find_ends(ret);
    return code == OK && ret->failed ? err_default(err, ERR_NO_MEMORY) : code;
}

/* Parses the entry at offset *at and advances *at. Returns false at the end of the segment, or if
 * the entry is truncated. */
static bool next_entry(const struct buf *content, size_t *at, struct core_entry *ret,
                       int64_t *ret_date_ms) {
    const uint8_t *head = content->data + *at;
    size_t left = content->len - *at;

    if (left < ENTRY_HEAD || left - ENTRY_HEAD < get_le32(head + 16)) {
        return false;
    }
    *ret = (struct core_entry){.term = get_le64(head),
                               .type = (enum core_entry_type)head[20],
                               .data = head + ENTRY_HEAD,
                               .len = get_le32(head + 16)};
    *ret_date_ms = (int64_t)get_le64(head + 8);
    *at += ENTRY_HEAD + ret->len;
    return true;
}

bool segment_extent(const struct buf *segment, uint64_t *ret_end, int64_t *ret_last_ms) {
    struct core_entry entry;
    size_t at = SEGMENT_HEAD;
    int64_t date_ms;

    if (segment->len < SEGMENT_HEAD) {
        return false;
    }
    *ret_end = get_le64(segment->data);
    *ret_last_ms = 0;
    while (next_entry(segment, &at, &entry, &date_ms)) {
        ++*ret_end;
        *ret_last_ms = date_ms != 0 ? date_ms : *ret_last_ms;
    }
    return at == segment->len;
}

struct reading {
    series_fn *each;
    void *arg;
    uint64_t next;
    bool is_over;
};

static enum errc play(struct reading *reading, const struct buf *content, struct err *err) {
    struct core_entry entries[ENTRIES_AT_ONCE];
    int64_t dates_ms[ENTRIES_AT_ONCE];
    uint64_t index;
    size_t at = SEGMENT_HEAD;

    if (content->len < SEGMENT_HEAD) {
        return err_set(err, ERR_CORRUPT, "a log segment in the target is malformed");
    }
    index = get_le64(content->data);
    while (at < content->len && !reading->is_over) {
        struct series_part part = {
            .first = reading->next, .entries = entries, .dates_ms = dates_ms};
        while (part.n < ENTRIES_AT_ONCE && at < content->len) {
            if (!next_entry(content, &at, &entries[part.n], &dates_ms[part.n])) {
                return err_set(err, ERR_CORRUPT, "a log segment in the target is malformed");
            }
            part.n += index == reading->next + part.n;
            index++;
        }
        if (part.n > 0) {
            const size_t taken = reading->each(reading->arg, &part);
            reading->next += taken;
            reading->is_over = taken < part.n;
        }
    }
    return OK;
}

static size_t count_begun(const struct segments *segments, uint64_t next) {
    size_t low = 0, high = segments->n;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (segments->items[middle].first <= next) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Returns an unread segment that may hold the entry `next`, or NULL.
 *
 * If two leaders briefly wrote at the same time, one leader's last segment may hold entries that
 * the other leader never sent. A segment is therefore a candidate until its own writer's next
 * segment begins (`until`), even if another writer's segment begins earlier. If no segment begins
 * after `next`, only the last LOOK_BACK segments are searched. */
static struct segment *find_segment(const struct segments *segments, uint64_t next) {
    const size_t begun = count_begun(segments, next);
    const size_t oldest = begun == segments->n && begun > LOOK_BACK ? begun - LOOK_BACK : 0;

    for (size_t at = begun; at > oldest; at--) {
        struct segment *segment = &segments->items[at - 1];
        if (segment->until > next && segment->state == SEGMENT_NEW) {
            return segment;
        }
    }
    return NULL;
}

static enum errc report_bad(struct repository *repository, const struct segment *segment,
                            struct buf *content, struct err *err) {
    /* Read the segment again to get repository_get's message, which names a missing root key. */
    if ((segment->code == ERR_CRYPTO || segment->code == ERR_LEVEL) &&
        repository_get(repository, segment->name, content, err) == segment->code) {
        return segment->code;
    }
    return err_set(err, ERR_CORRUPT, "%s in the target is damaged or cannot be decrypted",
                   segment->name);
}

/* Explains why the reading stopped at `next`. Returns OK if the series ends at that index. */
static enum errc why_it_ends(struct repository *repository, const struct segments *segments,
                             uint64_t next, struct buf *content, struct err *err) {
    const size_t begun = count_begun(segments, next);

    for (size_t at = begun; at > 0; at--) {
        const struct segment *segment = &segments->items[at - 1];
        if (segment->state == SEGMENT_BAD && is_needed(segment, next, next)) {
            return report_bad(repository, segment, content, err);
        }
    }
    return begun == segments->n
               ? OK
               : err_set(err, ERR_RESOURCE_NOT_FOUND,
                         "entry %" PRIu64 " of the log is missing in the target", next);
}

/* Prefetches the next segments during the replay, because a day's log has thousands of segments. */
static void expect_next(struct repository *repository, const struct segments *segments,
                        const struct segment *segment, size_t cap) {
    const struct segment *const end = segments->items + segments->n;

    for (const struct segment *next = segment + 1; next < end && next <= segment + AHEAD; next++) {
        repository_expect(repository, next->name, cap);
    }
}

static enum errc read_segment(struct repository *repository, const struct segments *segments,
                              struct segment *segment, struct reading *reading, struct buf *content,
                              struct err *err) {
    enum errc code = repository_get(repository, segment->name, content, err);

    expect_next(repository, segments, segment, content->cap);
    if (code == OK) {
        code = play(reading, content, err);
    }
    segment->state = code == OK ? SEGMENT_READ : SEGMENT_BAD;
    segment->code = code;
    /* An unreadable segment is not an error yet: another segment may hold the same entries. */
    return object_is_unreadable(code) ? OK : code;
}

enum errc series_read(struct repository *repository, const char *series, uint64_t from,
                      series_fn *each, void *arg, uint64_t *ret_next, struct err *err) {
    struct reading reading = {.each = each, .arg = arg, .next = from};
    struct segments segments;
    struct segment *segment, *following = NULL;
    struct buf content;
    enum errc code = list_segments(repository, series, &segments, err);

    buf_init(&content, LIMIT_BACKUP_OBJECT);
    while (code == OK && !reading.is_over &&
           (segment = find_segment(&segments, reading.next)) != NULL) {
        if (segment != following) {
            /* The reading has switched to another leader's segments, so discard the prefetches. */
            repository_expect_nothing(repository);
        }
        code = read_segment(repository, &segments, segment, &reading, &content, err);
        following = segment + 1;
    }
    repository_expect_nothing(repository);
    if (code == OK && !reading.is_over) {
        code = why_it_ends(repository, &segments, reading.next, &content, err);
    }
    buf_fini(&content);
    free(segments.items);
    *ret_next = reading.next;
    return code;
}

enum errc series_needs(struct repository *repository, const char *series, uint64_t from,
                       uint64_t to, series_segment_fn *each, void *arg, struct err *err) {
    struct segments segments;
    bool goes_on = true;
    enum errc code = list_segments(repository, series, &segments, err);

    for (size_t i = 0; code == OK && goes_on && i < segments.n; i++) {
        const struct segment *segment = &segments.items[i];
        const struct series_segment needed = {segment->name, segment->first, segment->needed_until};
        goes_on = !is_needed(segment, from, to) || each(arg, &needed);
    }
    free(segments.items);
    return code;
}

enum errc series_last(struct repository *repository, const char *series, struct buf *content,
                      struct core_entry *ret, uint64_t *ret_index, struct err *err) {
    struct segments segments;
    size_t at = SEGMENT_HEAD;
    int64_t date_ms;
    enum errc code = list_segments(repository, series, &segments, err);

    *ret_index = 0;
    if (code == OK && segments.n > 0) {
        code = repository_get(repository, segments.items[segments.n - 1].name, content, err);
        while (code == OK && content->len > at && next_entry(content, &at, ret, &date_ms)) {
            *ret_index = *ret_index == 0 ? get_le64(content->data) : *ret_index + 1;
        }
    }
    free(segments.items);
    return code;
}

enum errc series_look(struct repository *repository, const char *series, uint64_t *ret,
                      struct err *err) {
    struct segments segments;
    enum errc code = list_segments(repository, series, &segments, err);

    *ret = code == OK && segments.n > 0 ? segments.items[segments.n - 1].first : 0;
    free(segments.items);
    return code;
}

/* Returns the index after the segment's last entry. For an unreadable segment, such as one under a
 * former root key, the index is derived from the names of the later segments. */
static uint64_t end_of(struct repository *repository, const struct segment *segment) {
    struct buf content;
    struct err err;
    int64_t date_ms;
    uint64_t end = segment->until;
    enum errc code;

    if (end != UINT64_MAX) {
        return end;
    }
    buf_init(&content, LIMIT_BACKUP_OBJECT);
    code = repository_get(repository, segment->name, &content, &err);
    if (object_is_unreadable(code)) {
        end = segment->needed_until;
    } else if (code == OK && !segment_extent(&content, &end, &date_ms)) {
        end = UINT64_MAX;
    }
    buf_fini(&content);
    return end;
}

enum errc series_trim(struct repository *repository, const char *series, uint64_t from,
                      struct err *err) {
    struct segments segments;
    enum errc code = list_segments(repository, series, &segments, err);

    for (size_t i = 0; code == OK && i < segments.n; i++) {
        const struct segment *segment = &segments.items[i];
        const bool is_last = i + 1 == segments.n; /* the next leader needs the last segment */
        if (from == UINT64_MAX ||
            (!is_last && segment->first < from && end_of(repository, segment) <= from)) {
            code = repository_remove(repository, segment->name, err);
            CRASHPOINT(OLD_LOG_REMOVED);
        }
    }
    free(segments.items);
    return code;
}

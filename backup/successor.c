#include "backup/successor.h"

#include "backup/manifest.h"
#include "backup/series.h"
#include "crypto/digest.h"

#include <string.h>

struct junction {
    uint64_t index;
    uint8_t digest[DIGEST_SIZE]; /* digest of the entry at `index` */
    bool is_known;
    /* Whether the candidate series has the same entry at `index`, and entries after it. */
    bool is_same, has_more;
};

static void digest_entry(const struct core_entry *entry, uint8_t out[DIGEST_SIZE]) {
    struct digest_stream *stream = digest_stream_new();
    const uint64_t head[] = {entry->term, entry->type};

    digest_stream_add(stream, head, sizeof(head));
    digest_stream_add(stream, entry->data, entry->len);
    digest_stream_end(stream, out);
    digest_stream_free(stream);
}

static size_t know_last(void *arg, const struct series_part *part) {
    struct junction *junction = arg;

    digest_entry(&part->entries[0], junction->digest);
    junction->is_known = true;
    return 0;
}

static size_t compare(void *arg, const struct series_part *part) {
    struct junction *junction = arg;
    uint8_t digest[DIGEST_SIZE];

    if (!junction->is_same) {
        digest_entry(&part->entries[0], digest);
        junction->is_same = digest_equal(digest, junction->digest, sizeof(digest));
        junction->has_more = junction->is_same && part->n > 1;
        return junction->is_same && part->n == 1 ? 1 : 0;
    }
    junction->has_more = true;
    return 0;
}

/* Sets `junction->has_more` if `series` has the expected entry at `junction->index`, and further
 * entries after it.
 *
 * If the entry matches but the next segment is damaged, `has_more` is set too. The replay then
 * switches to this series and fails on the damage, instead of silently ending early. */
static enum errc look_at(struct repository *repository, const char *series, bool is_older,
                         struct junction *junction, struct err *err) {
    uint64_t next;
    enum errc code;

    junction->is_same = junction->has_more = false;
    code = series_read(repository, series, junction->index, compare, junction, &next, err);
    /* A newer release is not expected to have written a series that is older than the one being
     * replayed, so ERR_LEVEL in such a series is treated as a damaged header. */
    if (object_is_damaged(code) || (is_older && object_is_unreadable(code))) {
        junction->has_more = junction->is_same;
        return OK;
    }
    return code;
}

enum errc series_successor(struct repository *repository, uint64_t index,
                           char series[NUMBERED_NAME], bool *ret_is_there, struct err *err) {
    struct junction junction = {.index = index};
    struct name_list list = {.n = 0};
    uint64_t next;
    enum errc code = series_read(repository, series, index, know_last, &junction, &next, err);

    *ret_is_there = false;
    if (!junction.is_known) {
        /* Without the entry at `index`, no other series can be proven to have the same history. */
        return object_is_unreadable(code) ? OK : code;
    }
    if (code == OK) {
        code = name_list_read(repository, SERIES_FOLDER, &list, err);
    }
    for (size_t i = list.n; code == OK && !*ret_is_there && i > 0; i--) {
        const int order = strcmp(list.names[i - 1], series);
        if (order != 0) {
            code = look_at(repository, list.names[i - 1], order < 0, &junction, err);
            *ret_is_there = code == OK && junction.has_more;
        }
        if (*ret_is_there) {
            memcpy(series, list.names[i - 1], NUMBERED_NAME);
        }
    }
    name_list_free(&list);
    return code;
}

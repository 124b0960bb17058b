#include "audit/verify.h"

#include "audit/notice.h"
#include "model/json_guard.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { FINDING_MAX = 2048 };

static void find(struct verify *verify, const char *fmt, ...) PRINTF_LIKE(2, 3);

static void find(struct verify *verify, const char *fmt, ...) {
    char text[FINDING_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    verify->findings++;
    verify->finding_cb(verify->arg, text);
}

/* ---- Gaps ---- */

static void find_gap(struct verify *verify, uint64_t first, uint64_t last) {
    if (first == last) {
        find(verify, "record %" PRIu64 " is missing", first);
    } else {
        find(verify, "records %" PRIu64 " to %" PRIu64 " are missing", first, last);
    }
}

/* Told at the end: the trail may say later why. */
static void note_gap(struct verify *verify, uint64_t first, uint64_t last) {
    if (verify->n_gaps == VERIFY_GAPS) {
        find_gap(verify, first, last);
        return;
    }
    verify->gaps[verify->n_gaps++] = (struct verify_gap){first, last, false};
}

/* A record that is elsewhere is not missing. */
static void fill_gap(struct verify *verify, uint64_t sequence) {
    for (size_t i = 0; i < verify->n_gaps; i++) {
        struct verify_gap *gap = &verify->gaps[i];
        if (gap->first == sequence) {
            gap->first++;
        } else if (gap->last == sequence) {
            gap->last--;
        }
    }
}

static uint64_t number_of(const json_t *object, const char *name) {
    json_int_t value = json_integer_value(json_object_get(object, name));

    return value > 0 ? (uint64_t)value : 0;
}

static bool text_is(const json_t *object, const char *name, const char *wanted) {
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL && strcmp(text, wanted) == 0;
}

/* What a sink has missed is told by the trail when the sink works again. */
static void hear_notice(struct verify *verify, const struct audit_line *line) {
    json_t *record;
    const json_t *data;

    if (strstr(line->text, "\"eventName\":\"" NOTICE_RECOVERED "\"") == NULL) {
        return;
    }
    record = json_guard_load(line->text, line->len, 0, NULL);
    data = json_object_get(record, "additionalEventData");
    if (text_is(record, "eventSource", NOTICE_SOURCE) &&
        text_is(record, "eventName", NOTICE_RECOVERED) && text_is(data, "sink", verify->sink)) {
        for (size_t i = 0; i < verify->n_gaps; i++) {
            struct verify_gap *gap = &verify->gaps[i];
            gap->is_told = gap->is_told || (gap->first >= number_of(data, "missingFrom") &&
                                            gap->last <= number_of(data, "missingTo"));
        }
    }
    json_decref(record);
}

/* ---- A record ---- */

static bool is_repeated(const struct verify *verify, uint64_t sequence,
                        const uint8_t digest[DIGEST_SIZE]) {
    size_t at = sequence % VERIFY_SEEN;

    return verify->seen[at].sequence == sequence &&
           digest_equal(verify->seen[at].digest, digest, DIGEST_SIZE);
}

/* Its place behind the last one. False: it is not behind it. */
static bool check_place(struct verify *verify, const struct audit_line *line,
                        const struct chain_place *place) {
    static const uint8_t none[DIGEST_SIZE];
    const struct chain *chain = &verify->chain;
    bool is_first = verify->records == 0 || place->node != chain->node;

    if (is_first) {
        if (verify->records > 0 && place->sequence > 1) {
            find(verify,
                 "%s:%" PRIu64
                 ": the trail continues with another node's records, starting at record %" PRIu64,
                 line->file, line->number, place->sequence);
        }
        if (place->sequence == 1 && memcmp(place->previous, none, sizeof(none)) != 0) {
            find(verify, "record 1 refers to a previous record, which cannot exist");
        }
        return true;
    }
    if (place->sequence <= chain->sequence) {
        find(verify,
             "%s:%" PRIu64 ": record %" PRIu64 " is out of order: it follows record %" PRIu64,
             line->file, line->number, place->sequence, chain->sequence);
        fill_gap(verify, place->sequence);
        return false;
    }
    if (place->sequence > chain->sequence + 1) {
        note_gap(verify, chain->sequence + 1, place->sequence - 1);
    } else if (memcmp(place->previous, chain->last, DIGEST_SIZE) != 0) {
        find(verify,
             "record %" PRIu64 " was changed: it does not match the hash in record %" PRIu64,
             chain->sequence, place->sequence);
    }
    return true;
}

static void check_signature(struct verify *verify, const struct audit_line *line,
                            const struct chain_place *place) {
    if (verify->public_key == NULL || !place->is_signed) {
        return;
    }
    if (chain_is_signed_by(line->text, place, verify->public_key)) {
        verify->signatures++;
    } else {
        find(verify, "%s:%" PRIu64 ": record %" PRIu64 " was changed, or signed by another key",
             line->file, line->number, place->sequence);
    }
}

/* Everything that was acknowledged has been read: what comes now nobody relies on yet. */
static bool is_behind_head(const struct verify *verify) {
    return verify->head != NULL && verify->chain.sequence >= verify->head->sequence;
}

bool verify_line(void *arg, const struct audit_line *line) {
    struct verify *verify = arg;
    struct chain_place place;
    uint8_t digest[DIGEST_SIZE];

    if (line->is_torn && is_behind_head(verify)) {
        return true;
    }
    if (line->is_torn || !chain_read(line->text, line->len, &place)) {
        find(verify, "%s:%" PRIu64 ": %s", line->file, line->number,
             line->is_torn ? "the line was cut off" : "this line is not an audit record");
        return true;
    }
    digest_sha256(line->text, line->len, digest);
    if (is_repeated(verify, place.sequence, digest)) {
        return true;
    }
    check_signature(verify, line, &place);
    if (check_place(verify, line, &place)) {
        verify->first = verify->records == 0 ? place.sequence : verify->first;
        verify->chain.node = place.node;
        verify->chain.sequence = place.sequence;
        memcpy(verify->chain.last, digest, sizeof(digest));
        verify->is_signed = place.is_signed;
    }
    verify->seen[place.sequence % VERIFY_SEEN].sequence = place.sequence;
    memcpy(verify->seen[place.sequence % VERIFY_SEEN].digest, digest, sizeof(digest));
    verify->records++;
    hear_notice(verify, line);
    return true;
}

void verify_end(struct verify *verify) {
    const struct chain *head = verify->head;

    for (size_t i = 0; i < verify->n_gaps; i++) {
        const struct verify_gap *gap = &verify->gaps[i];
        if (!gap->is_told && gap->first <= gap->last) {
            find_gap(verify, gap->first, gap->last);
        }
    }
    if (verify->records > 0 && !verify->is_signed && !is_behind_head(verify)) {
        find(verify, "the end is cut off: record %" PRIu64 " was not the last one",
             verify->chain.sequence);
    }
    if (head != NULL && head->sequence > verify->chain.sequence) {
        find(verify,
             "the end is cut off: record %" PRIu64 " is the last one in the trail, but %" PRIu64
             " were written",
             verify->chain.sequence, head->sequence);
    }
}

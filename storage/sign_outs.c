#include "storage/sign_outs.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "storage/txn_inner.h"

#include <stdlib.h>
#include <string.h>

/* --- packed lists --- */

void sign_out_pack(const struct sign_out *record, uint8_t out[SIGN_OUT_BYTES]) {
    put_le64(out, record->person);
    put_le64(out + 8, record->session);
    put_le64(out + 16, (uint64_t)record->began_ms);
    put_le64(out + 24, (uint64_t)record->expires_ms);
}

struct sign_out sign_out_at(const ProtobufCBinaryData *list, size_t index) {
    const uint8_t *at = list->data + index * SIGN_OUT_BYTES;

    return (struct sign_out){.person = get_le64(at),
                             .session = get_le64(at + 8),
                             .began_ms = (int64_t)get_le64(at + 16),
                             .expires_ms = (int64_t)get_le64(at + 24)};
}

static int compare_ids(const void *left, const void *right) {
    const struct sign_out *a = left;
    const struct sign_out *b = right;

    if (a->person != b->person) {
        return a->person < b->person ? -1 : 1;
    }
    return (a->session > b->session) - (a->session < b->session);
}

bool sign_outs_are_valid(const char *identity, const ProtobufCBinaryData *list) {
    if (identity == NULL || identity[0] == '\0' || strlen(identity) > SIGN_OUT_IDENTITY_MAX ||
        list->len % SIGN_OUT_BYTES != 0 || sign_outs_count(list) > SIGN_OUTS_OF_IDENTITY_MAX) {
        return false;
    }
    for (size_t i = 0; i < sign_outs_count(list); i++) {
        const struct sign_out record = sign_out_at(list, i);

        if (record.began_ms < 0 || record.began_ms > INT64_MAX / 2 || record.expires_ms <= 0 ||
            (record.person == SIGN_OUT_ALL && record.session != SIGN_OUT_ALL)) {
            return false;
        }
    }
    return true;
}

bool sign_outs_find(const ProtobufCBinaryData *list, uint64_t person, uint64_t session,
                    struct sign_out *ret) {
    const struct sign_out wanted = {.person = person, .session = session};
    size_t low = 0;
    size_t high = sign_outs_count(list);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const struct sign_out record = sign_out_at(list, middle);
        const int order = compare_ids(&record, &wanted);

        if (order == 0) {
            if (ret != NULL) {
                *ret = record;
            }
            return true;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return false;
}

bool sign_outs_end(const ProtobufCBinaryData *list, uint64_t person, uint64_t session,
                   int64_t began_ms) {
    struct sign_out all;

    return sign_outs_find(list, person, session, NULL) ||
           (sign_outs_find(list, person, SIGN_OUT_ALL, &all) && began_ms <= all.began_ms) ||
           (sign_outs_find(list, SIGN_OUT_ALL, SIGN_OUT_ALL, &all) && began_ms <= all.began_ms);
}

void sign_outs_expire(ProtobufCBinaryData *list, int64_t now_ms) {
    size_t n = 0;

    for (size_t i = 0; i < sign_outs_count(list); i++) {
        const struct sign_out record = sign_out_at(list, i);

        if (record.expires_ms > now_ms) {
            sign_out_pack(&record, list->data + n++ * SIGN_OUT_BYTES);
        }
    }
    list->len = n * SIGN_OUT_BYTES;
}

bool sign_outs_have_room(const ProtobufCBinaryData *list, uint64_t person) {
    size_t n = 0;

    for (size_t i = 0; i < sign_outs_count(list); i++) {
        n += sign_out_at(list, i).person == person ? 1 : 0;
    }
    return n < SIGN_OUTS_OF_PERSON_MAX && sign_outs_count(list) < SIGN_OUTS_OF_IDENTITY_MAX;
}

uint64_t sign_outs_digest(const Redoubt__SignOuts *row) {
    uint8_t digest[DIGEST_SIZE];

    if (row->records.len == 0) {
        return 0;
    }
    digest_hmac(row->identity, strlen(row->identity), row->records.data, row->records.len, digest);
    return get_le64(digest);
}

/* --- merging --- */

struct draft {
    struct sign_out *records; /* has room for twice the initial records, and one more */
    size_t n;
    int64_t *times; /* scratch space of the same length */
};

static int64_t later(int64_t a, int64_t b) {
    return a > b ? a : b;
}

static int compare_times(const void *a, const void *b) {
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static void sort_and_join(struct draft *draft) {
    struct sign_out *records = draft->records;
    size_t n = 0;

    qsort(records, draft->n, sizeof(*records), compare_ids);
    for (size_t i = 0; i < draft->n; i++) {
        if (n > 0 && compare_ids(&records[n - 1], &records[i]) == 0) {
            records[n - 1].began_ms = later(records[n - 1].began_ms, records[i].began_ms);
            records[n - 1].expires_ms = later(records[n - 1].expires_ms, records[i].expires_ms);
        } else {
            records[n++] = records[i];
        }
    }
    draft->n = n;
}

/* Returns true if `wide`, which may be NULL, makes `record` redundant. `wide` then lasts at least
 * as long as `record` would have. */
static bool absorb(struct sign_out *wide, const struct sign_out *record) {
    if (wide == NULL || record->began_ms > wide->began_ms) {
        return false;
    }
    wide->expires_ms = later(wide->expires_ms, record->expires_ms);
    return true;
}

/* Sorts the records, and removes those that a record for all sessions covers. */
static void normalize(struct draft *draft) {
    struct sign_out *of_all = NULL;
    struct sign_out *of_person = NULL;
    size_t n = 0;

    sort_and_join(draft);
    for (size_t i = 0; i < draft->n; i++) {
        const struct sign_out record = draft->records[i];

        if (of_person != NULL && of_person->person != record.person) {
            of_person = NULL;
        }
        if (absorb(of_all, &record) || absorb(of_person, &record)) {
            continue;
        }
        draft->records[n] = record;
        if (record.person == SIGN_OUT_ALL) {
            of_all = &draft->records[n];
        } else if (record.session == SIGN_OUT_ALL) {
            of_person = &draft->records[n];
        }
        n++;
    }
    draft->n = n;
}

/* Appends a record for all sessions of `person` that covers all but the `keep` newest records of
 * the range. */
static void cover_oldest(struct draft *draft, size_t from, size_t to, size_t keep,
                         uint64_t person) {
    const size_t n = to - from;

    if (n <= keep) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        draft->times[i] = draft->records[from + i].began_ms;
    }
    qsort(draft->times, n, sizeof(*draft->times), compare_times);
    const int64_t began_ms = draft->times[n - keep - 1];

    draft->records[draft->n++] = (struct sign_out){
        .person = person, .began_ms = began_ms, .expires_ms = began_ms + SIGN_OUT_LONGEST_MS};
}

static void limit_each_person(struct draft *draft, size_t keep) {
    const size_t n = draft->n;

    for (size_t from = 0, to = 0; from < n; from = to) {
        const struct sign_out first = draft->records[from];

        while (to < n && draft->records[to].person == first.person) {
            to++;
        }
        cover_oldest(draft, first.session == SIGN_OUT_ALL ? from + 1 : from, to, keep,
                     first.person);
    }
    normalize(draft);
}

/* A full row first takes room from the people who have the most records. Only a row with too many
 * different people gets a record for all of them. */
static void limit(struct draft *draft) {
    size_t keep = SIGN_OUTS_OF_PERSON_MAX;

    limit_each_person(draft, keep);
    while (draft->n > SIGN_OUTS_OF_IDENTITY_MAX && keep > 0) {
        keep /= 2;
        limit_each_person(draft, keep);
    }
    if (draft->n > SIGN_OUTS_OF_IDENTITY_MAX) {
        cover_oldest(draft, 0, draft->n, SIGN_OUTS_OF_IDENTITY_MAX - 1, SIGN_OUT_ALL);
        normalize(draft);
    }
}

bool sign_outs_merge(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b,
                     ProtobufCBinaryData *ret) {
    const size_t room = 2 * (sign_outs_count(a) + sign_outs_count(b)) + 1;
    struct draft draft = {.records = calloc(room, sizeof(*draft.records)),
                          .times = calloc(room, sizeof(*draft.times))};

    *ret = (ProtobufCBinaryData){.data = NULL};
    if (draft.records != NULL && draft.times != NULL) {
        for (size_t i = 0; i < sign_outs_count(a); i++) {
            draft.records[draft.n++] = sign_out_at(a, i);
        }
        for (size_t i = 0; i < sign_outs_count(b); i++) {
            draft.records[draft.n++] = sign_out_at(b, i);
        }
        normalize(&draft);
        limit(&draft);
        ret->data = malloc(draft.n * SIGN_OUT_BYTES + 1);
    }
    for (size_t i = 0; ret->data != NULL && i < draft.n; i++) {
        sign_out_pack(&draft.records[i], ret->data + ret->len);
        ret->len += SIGN_OUT_BYTES;
    }
    free(draft.records);
    free(draft.times);
    return ret->data != NULL;
}

/* --- rows --- */

static bool key_of(struct key *out, const char *identity) {
    key_begin(out, KEY_SPACE_SIGN_OUTS);
    return key_add_text(out, identity, SIGN_OUT_IDENTITY_MAX);
}

void sign_outs_release(Redoubt__SignOuts **row) {
    redoubt__sign_outs__free_unpacked(*row, NULL);
}

enum errc view_sign_outs(const struct view *view, const char *identity, Redoubt__SignOuts **ret) {
    struct key key;
    const bool has_key = key_of(&key, identity);
    enum errc code = OK;

    *ret = view_get(view, has_key, &key, RECORD_SIGN_OUTS, &code);
    return code;
}

enum errc view_each_sign_outs(const struct view *view, const char *after,
                              bool (*each)(void *arg, const Redoubt__SignOuts *row), void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    key_begin(&prefix, KEY_SPACE_SIGN_OUTS);
    scan_begin(&scan, view, &prefix, key_of(&from, after) ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        Redoubt__SignOuts *row = scan_message(&scan, RECORD_SIGN_OUTS);

        scan.is_over = row == NULL || !each(arg, row);
        sign_outs_release(&row);
    }
    return scan_outcome(&scan, "reading ended sessions");
}

void txn_put_sign_outs(struct txn *txn, const Redoubt__SignOuts *row) {
    struct key key;

    CHECK(key_of(&key, row->identity));
    if (row->records.len == 0 && row->used_codes.len == 0) {
        txn_delete(txn, &key);
    } else {
        txn_put(txn, &key, RECORD_SIGN_OUTS, &row->base);
    }
}

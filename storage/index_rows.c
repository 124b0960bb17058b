#include "storage/index_rows.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "storage/rotation.h"
#include "storage/view.h"

#include <string.h>

enum { FLAG_LINKS = 1, FLAG_SCHEDULED = 2, FLAG_DESCRIBED = 4 };
enum { SUMMARY_FLAGS = 8, SUMMARY_TEXTS = 9 };
enum { SECRET_LINKS = 1, SECRET_FOREIGN = 2 };
enum {
    SECRET_CREATED = 17,
    SECRET_RANK = 25,
    SECRET_DUE = 33,
    SECRET_DIGEST = INDEX_SECRET_HEAD - INDEX_DIGEST
};
static const int64_t VERSION_KEPT_MS = 24LL * 60 * 60 * 1000;

/* When the oldest version without a label may go; false: none may. */
static bool prune_time(const Redoubt__Secret *secret, int64_t *ret) {
    bool has = false;

    if (secret->replica_of != NULL || secret->n_versions <= LIMIT_VERSIONS_KEPT) {
        return false;
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        int64_t due = (version->has_created_ms ? version->created_ms : 0) + VERSION_KEPT_MS;
        if (version->n_stages == 0 && (!has || due < *ret)) {
            *ret = due;
            has = true;
        }
    }
    return has;
}

static bool purge_time(const Redoubt__Secret *secret, int64_t *ret) {
    *ret = secret->deletion_ms;
    return secret->has_deletion_ms && secret->replica_of == NULL;
}

static bool (*const due_times[DUE_KINDS])(const Redoubt__Secret *secret, int64_t *ret_ms) = {
    [DUE_PURGE] = purge_time,
    [DUE_PRUNE] = prune_time,
    [DUE_ROTATE] = rotation_due,
};

/* With its 0. The schema's strings may be absent. */
static void add_text(struct buf *out, const char *text) {
    buf_append(out, text != NULL ? text : "", text != NULL ? strlen(text) + 1 : 1);
}

void index_summary_encode(const Redoubt__Secret *secret, bool has_links, struct buf *out) {
    buf_append_le64(out, secret->created_seq);
    buf_append_u8(out, (uint8_t)((has_links ? FLAG_LINKS : 0) |
                                 (secret->has_deletion_ms ? FLAG_SCHEDULED : 0) |
                                 (secret->description != NULL ? FLAG_DESCRIBED : 0)));
    add_text(out, secret->name);
    add_text(out, secret->description);
    add_text(out, secret->replica_of != NULL ? secret->replica_of->region : NULL);
    for (size_t i = 0; i < secret->n_tags; i++) {
        add_text(out, secret->tags[i]->key);
        add_text(out, secret->tags[i]->value);
    }
}

/* The first stamp keeps the order in which secrets were created within one millisecond. The hash
 * makes the rank unique, because some secrets lack that stamp, and a failover can repeat it. The
 * server chooses the suffix at random, so a caller cannot aim at a collision. */
uint64_t list_rank_of(const Redoubt__Secret *secret) {
    enum { HASH_BITS = 30, STAMP_BITS = 32 };
    const uint64_t is_grouped = 1ULL << 63, has_stamp = 1ULL << (STAMP_BITS + HASH_BITS);
    const char *suffix = secret->suffix != NULL ? secret->suffix : "";

    if (secret->group == NULL) {
        return 0;
    }
    const uint64_t of_name = fnv1a(FNV1A_START, secret->name, strlen(secret->name));
    const uint64_t hash = fnv1a(of_name, suffix, strlen(suffix));

    if (!secret->group->has_first_stamp) {
        return is_grouped | hash % has_stamp;
    }
    return is_grouped | has_stamp | (uint64_t)(uint32_t)secret->group->first_stamp << HASH_BITS |
           hash % (1U << HASH_BITS);
}

void index_secret_of(const Redoubt__Secret *secret, bool has_links, const struct buf *summary,
                     struct index_secret *ret) {
    uint8_t digest[DIGEST_SIZE];
    size_t len = strlen(secret->name);

    CHECK(len <= LIMIT_NAME);
    ret->has_links = has_links;
    ret->is_foreign =
        secret->group == NULL && (secret->replica_of != NULL || secret->account_origin != NULL);
    ret->created_ms = secret->has_created_ms ? secret->created_ms : 0;
    ret->rank = list_rank_of(secret);
    ret->changed_ms = secret->has_changed_ms ? secret->changed_ms : 0;
    ret->accessed_day = secret->has_last_accessed_day ? secret->last_accessed_day : INDEX_NEVER;
    for (size_t kind = DUE_PURGE; kind < DUE_KINDS; kind++) {
        int64_t due_ms = 0;
        ret->due_ms[kind] = due_times[kind](secret, &due_ms) ? due_ms : INDEX_NEVER;
    }
    digest_sha256(summary->data, summary->len, digest);
    memcpy(ret->digest, digest, INDEX_DIGEST);
    memcpy(ret->name, secret->name, len + 1);
}

size_t index_secret_encode(const struct index_secret *secret,
                           uint8_t out[INDEX_SECRET_HEAD + LIMIT_NAME]) {
    size_t len = strlen(secret->name);

    out[0] = (uint8_t)((secret->has_links ? SECRET_LINKS : 0) |
                       (secret->is_foreign ? SECRET_FOREIGN : 0));
    put_le64(out + SECRET_CREATED, (uint64_t)secret->created_ms);
    put_le64(out + SECRET_RANK, secret->rank);
    put_le64(out + 1, (uint64_t)secret->changed_ms);
    put_le64(out + 9, (uint64_t)secret->accessed_day);
    for (size_t kind = DUE_PURGE; kind < DUE_KINDS; kind++) {
        put_le64(out + SECRET_DUE + 8 * (kind - DUE_PURGE), (uint64_t)secret->due_ms[kind]);
    }
    memcpy(out + SECRET_DIGEST, secret->digest, INDEX_DIGEST);
    memcpy(out + INDEX_SECRET_HEAD, secret->name, len);
    return INDEX_SECRET_HEAD + len;
}

bool index_secret_decode(const uint8_t *row, size_t len, struct index_secret *ret) {
    if (len <= INDEX_SECRET_HEAD || len > INDEX_SECRET_HEAD + LIMIT_NAME) {
        return false;
    }
    ret->has_links = (row[0] & SECRET_LINKS) != 0;
    ret->is_foreign = (row[0] & SECRET_FOREIGN) != 0;
    ret->created_ms = (int64_t)get_le64(row + SECRET_CREATED);
    ret->rank = get_le64(row + SECRET_RANK);
    ret->changed_ms = (int64_t)get_le64(row + 1);
    ret->accessed_day = (int64_t)get_le64(row + 9);
    for (size_t kind = DUE_PURGE; kind < DUE_KINDS; kind++) {
        ret->due_ms[kind] = (int64_t)get_le64(row + SECRET_DUE + 8 * (kind - DUE_PURGE));
    }
    memcpy(ret->digest, row + SECRET_DIGEST, INDEX_DIGEST);
    memcpy(ret->name, row + INDEX_SECRET_HEAD, len - INDEX_SECRET_HEAD);
    ret->name[len - INDEX_SECRET_HEAD] = '\0';
    return true;
}

/* The text at *at, which moves behind it; NULL: there is none. The last byte of all is a 0. */
static const char *next_text(const char **at, const char *end) {
    const char *text = *at;

    if (text == end) {
        return NULL;
    }
    *at = text + strlen(text) + 1;
    return text;
}

bool index_summary_decode(const uint8_t *summary, size_t len, const char *here,
                          struct index_summary *ret) {
    struct filter_subject *subject = &ret->subject;
    const char *at = (const char *)summary + SUMMARY_TEXTS;
    const char *end = (const char *)summary + len;
    uint8_t flags;
    size_t n = 0;

    if (len <= SUMMARY_TEXTS || summary[len - 1] != 0) {
        return false;
    }
    flags = summary[SUMMARY_FLAGS];
    ret->seq = get_le64(summary);
    ret->is_scheduled = (flags & FLAG_SCHEDULED) != 0;
    subject->name = next_text(&at, end);
    subject->description = next_text(&at, end);
    subject->primary_region = next_text(&at, end);
    subject->owning_service = NULL; /* no secret here is managed by a service */
    if (subject->primary_region == NULL) {
        return false;
    }
    if ((flags & FLAG_DESCRIBED) == 0) {
        subject->description = NULL;
    }
    if (subject->primary_region[0] == '\0') {
        subject->primary_region = (flags & FLAG_LINKS) != 0 ? here : NULL;
    }
    for (; at != end && n < LIMIT_TAGS_MOST; n++) {
        ret->tag_keys[n] = next_text(&at, end);
        ret->tag_values[n] = next_text(&at, end);
    }
    subject->tag_keys = ret->tag_keys;
    subject->tag_values = ret->tag_values;
    subject->n_tags = n;
    return at == end && (n == 0 || ret->tag_values[n - 1] != NULL);
}

#include "storage/recent_changes.h"

#include "base/bytes.h"
#include "model/stages.h"
#include "storage/index_keys.h"
#include "storage/txn_inner.h"

#include <string.h>

/* A row is the entry's index and then its changes. A change has a head with the kind (u8), the
 * stamp (u64) and the length of the removed record (u32). Three texts and that record follow. */
enum { ROW_HEAD = 8, CHANGE_STAMP = 1, CHANGE_LENGTH = 9, CHANGE_HEAD = 13 };

static void row_prefix(struct key *out) {
    out->data[0] = INDEX_SPACE_RECENT;
    out->len = 1;
}

/* Keys repeat after RECENT_ENTRIES log entries. A new row thus overwrites the oldest one, and no
 * row has to be deleted. */
static void row_key(struct key *out, uint64_t index) {
    row_prefix(out);
    put_be64(out->data + out->len, index % RECENT_ENTRIES);
    out->len += sizeof(uint64_t);
}

/* --- writing --- */

static const Redoubt__Version *current_version(const Redoubt__Secret *secret) {
    for (size_t i = secret->n_versions; i > 0; i--) {
        const Redoubt__Version *version = secret->versions[i - 1];

        for (size_t k = 0; k < version->n_stages; k++) {
            if (strcmp(version->stages[k], STAGE_CURRENT) == 0) {
                return version->has_kind ? version : NULL;
            }
        }
    }
    return NULL;
}

/* A failover can give a version another value, so the id alone does not identify the value. */
static bool is_same_value(const Redoubt__Version *a, const Redoubt__Version *b) {
    if (a == NULL || b == NULL) {
        return a == b;
    }
    const ProtobufCBinaryData *left = &a->digest;
    const ProtobufCBinaryData *right = &b->digest;

    return strcmp(a->id, b->id) == 0 && left->len == right->len &&
           (left->len == 0 || memcmp(left->data, right->data, left->len) == 0);
}

static const char *suffix_of(const Redoubt__Secret *secret) {
    return secret->suffix != NULL ? secret->suffix : "";
}

static void append_text(struct buf *row, const char *text) {
    buf_append(row, text, strlen(text) + 1);
}

static void note(struct txn *txn, enum recent_kind kind, const char *account,
                 const Redoubt__Secret *secret, size_t removed_len) {
    struct buf *row = &txn->recent;
    uint8_t head[CHANGE_HEAD] = {(uint8_t)kind};

    if (row->len == 0) {
        buf_append_le64(row, 0); /* recent_end_entry fills in the index */
    }
    put_le64(head + CHANGE_STAMP, secret->group != NULL ? secret->group->stamp : 0);
    put_le32(head + CHANGE_LENGTH, (uint32_t)removed_len);
    buf_append(row, head, sizeof(head));
    append_text(row, account);
    append_text(row, secret->name);
    append_text(row, suffix_of(secret));
}

void recent_note_removal(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    Redoubt__Secret kept = REDOUBT__SECRET__INIT;

    kept.name = secret->name;
    kept.suffix = secret->suffix;
    kept.kms_key_id = secret->kms_key_id;
    kept.tags = secret->tags;
    kept.n_tags = secret->n_tags;
    kept.policy = secret->policy;
    buf_reset(&txn->record);
    record_pack(&txn->record, RECORD_SECRET, &kept.base);
    note(txn, RECENT_REMOVED, account, secret, txn->record.len);
    buf_append(&txn->recent, txn->record.data, txn->record.len);
    txn->recent.failed = txn->recent.failed || txn->record.failed;
}

void recent_note_put(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    Redoubt__Secret *former = NULL;

    CHECK(view_secret_labelled(&txn->view, account, secret->name, &former) == OK);
    const char *suffix = suffix_of(secret);
    const bool is_replaced = former != NULL && strcmp(suffix_of(former), suffix) != 0;

    if (is_replaced) {
        recent_note_removal(txn, account, former);
    }
    if (former == NULL || is_replaced || !former->has_deletion_ms != !secret->has_deletion_ms) {
        note(txn, secret->has_deletion_ms ? RECENT_SCHEDULED : RECENT_VALUE, account, secret, 0);
    } else if (!secret->has_deletion_ms &&
               !is_same_value(current_version(former), current_version(secret))) {
        note(txn, RECENT_VALUE, account, secret, 0);
    } else if (former->revision != secret->revision || former->changed_ms != secret->changed_ms) {
        note(txn, RECENT_METADATA, account, secret, 0);
    }
    redoubt__secret__free_unpacked(former, NULL);
}

static uint64_t value_mark_of(const Redoubt__Secret *secret) {
    const Redoubt__Version *current = current_version(secret);

    if (secret->has_deletion_ms || current == NULL) {
        return secret->has_deletion_ms ? 1 : 0;
    }
    return fnv1a(FNV1A_START, current->id, strlen(current->id));
}

/* Returns true if the secret's `value_stamp` belongs to its current value. `value_mark` identifies
 * the value that the stamp was set for. A primary of an earlier release changes the value without
 * updating either field, and the mark then no longer matches. */
static bool is_mark_current(const Redoubt__Secret *secret) {
    return secret->group->has_value_stamp && secret->group->value_mark == value_mark_of(secret);
}

void recent_mark_value(Redoubt__Secret *secret) {
    Redoubt__Grouped *grouped = secret->group;

    if (!is_mark_current(secret)) {
        grouped->has_value_mark = grouped->has_value_stamp = true;
        grouped->value_mark = value_mark_of(secret);
        grouped->value_stamp = grouped->stamp;
    }
}

bool recent_end_entry(struct txn *txn, uint64_t index) {
    struct buf *row = &txn->recent;
    const bool has_changes = row->len > 0 || row->failed;
    uint8_t empty[ROW_HEAD];
    struct key key;

    if (!row->failed) {
        uint8_t *data = has_changes ? row->data : empty;

        put_le64(data, index);
        row_key(&key, index);
        txn_change_put(txn, FAMILY_INDEX, &key, data, has_changes ? row->len : sizeof(empty));
    }
    buf_reset(row);
    return has_changes;
}

/* --- reading --- */

/* A version gets a new stamp when it surfaces after a failover, and the mark does not show that. */
enum recent_kind recent_kind_since(const Redoubt__Secret *secret, uint64_t since) {
    const Redoubt__Version *current = current_version(secret);

    if (is_mark_current(secret) && secret->group->value_stamp <= since &&
        (current == NULL || current->group_stamp <= since)) {
        return RECENT_METADATA;
    }
    return secret->has_deletion_ms ? RECENT_SCHEDULED : RECENT_VALUE;
}

enum errc recent_change_removed(const struct recent_change *change, Redoubt__Secret **ret) {
    ProtobufCMessage *message = NULL;
    const enum errc code =
        record_unpack(RECORD_SECRET, change->removed, change->removed_len, &message);

    *ret = (Redoubt__Secret *)message;
    return code;
}

struct unread {
    const uint8_t *at, *end;
};

static bool take_text(struct unread *rest, size_t max, const char **ret) {
    const uint8_t *nul = memchr(rest->at, '\0', (size_t)(rest->end - rest->at));

    if (nul == NULL || (size_t)(nul - rest->at) > max) {
        return false;
    }
    *ret = (const char *)rest->at;
    rest->at = nul + 1;
    return true;
}

static bool take_change(struct unread *rest, struct recent_change *ret) {
    const uint8_t *head = rest->at;

    if (rest->end - head < CHANGE_HEAD || head[0] < RECENT_VALUE || head[0] > RECENT_REMOVED) {
        return false;
    }
    ret->kind = (enum recent_kind)head[0];
    ret->group_stamp = get_le64(head + CHANGE_STAMP);
    ret->removed_len = get_le32(head + CHANGE_LENGTH);
    rest->at += CHANGE_HEAD;
    if (!take_text(rest, LIMIT_ACCOUNT, &ret->account) ||
        !take_text(rest, LIMIT_NAME, &ret->name) ||
        !take_text(rest, LIMIT_ARN_SUFFIX, &ret->suffix) ||
        ret->removed_len > (size_t)(rest->end - rest->at)) {
        return false;
    }
    ret->removed = rest->at;
    rest->at += ret->removed_len;
    return true;
}

/* Moves to the row of `index`, which is the next row unless the ring wraps around. */
static bool find_row(struct scan *scan, uint64_t index, struct unread *ret) {
    size_t len = 0;

    if (index % RECENT_ENTRIES == 0) {
        struct key key;

        row_key(&key, index);
        scan_seek(scan, &key);
    }
    const uint8_t *row = scan_row(scan) ? scan_value(scan, &len) : NULL;
    if (len < ROW_HEAD || get_le64(row) != index) {
        return false;
    }
    *ret = (struct unread){row + ROW_HEAD, row + len};
    return true;
}

static void spend(struct recent_walk *walk) {
    walk->effort -= walk->effort > 0 ? 1 : 0;
}

/* Returns false if the walk ends before the end of the row. */
static bool visit_row(struct unread rest, struct recent_walk *walk,
                      bool (*each)(void *arg, const struct recent_change *change), void *arg) {
    struct recent_change change = {.index = walk->position + 1};

    spend(walk);
    while (rest.at < rest.end) {
        spend(walk);
        walk->is_lost = !take_change(&rest, &change);
        if (walk->is_lost || !each(arg, &change)) {
            return false;
        }
    }
    return true;
}

enum errc view_each_recent(const struct view *view, struct recent_walk *walk,
                           bool (*each)(void *arg, const struct recent_change *change), void *arg) {
    struct key prefix, from;
    struct unread row;
    struct scan scan;
    uint64_t applied = 0;
    const enum errc code = view_applied(view, &applied);

    if (code != OK) {
        return code;
    }
    walk->is_lost = walk->position > applied;
    walk->is_complete = walk->position == applied;
    if (walk->is_lost || (walk->is_complete && !walk->needs_anchor)) {
        return OK;
    }
    row_prefix(&prefix);
    row_key(&from, walk->position + (walk->needs_anchor ? 0 : 1));
    scan_begin_in(&scan, view, FAMILY_INDEX, &prefix, &from, false);
    walk->is_lost = walk->needs_anchor && !find_row(&scan, walk->position, &row);
    while (!walk->is_lost && walk->position < applied && walk->effort > 0) {
        walk->is_lost = !find_row(&scan, walk->position + 1, &row);
        if (walk->is_lost || !visit_row(row, walk, each, arg)) {
            break;
        }
        walk->position++;
    }
    walk->is_complete = !walk->is_lost && walk->position == applied;
    return scan_outcome(&scan, "reading the recent changes");
}

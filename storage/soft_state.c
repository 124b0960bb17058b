#include "storage/soft_state.h"

#include "base/limits.h"
#include "storage/engine/soft_rows.h"
#include "storage/group.pb-c.h"
#include "storage/txn_inner.h"

#include <string.h>

/* The end of a silence, and a jump of the clock, are news. */
static bool is_punctual(int64_t former_ms, int64_t heard_ms, int64_t silence_ms) {
    return heard_ms == former_ms ||
           (former_ms > 0 && heard_ms > former_ms && heard_ms - former_ms < silence_ms);
}

/* Each of the next functions gives `row` the soft fields of `former`. It returns false if their
 * change has to be stored. */

static bool undo_in_group_log(Redoubt__GroupLog *row, const Redoubt__GroupLog *former) {
    bool is_soft =
        row->n_peers == former->n_peers && (row->complete_ms > 0) == (former->complete_ms > 0);

    row->complete_ms = former->complete_ms;
    for (size_t i = 0; is_soft && i < row->n_peers; i++) {
        Redoubt__GroupPeer *peer = row->peers[i];
        const Redoubt__GroupPeer *was = former->peers[i];

        is_soft = is_punctual(was->heard_ms, peer->heard_ms, LIMIT_GROUP_SILENCE_MS);
        peer->heard_ms = was->heard_ms;
        peer->complete_ms = was->complete_ms;
        if (peer->moment != NULL && was->moment != NULL) {
            peer->moment->index = was->moment->index;
        }
    }
    return is_soft;
}

static bool undo_in_watermark(Redoubt__Watermark *row, const Redoubt__Watermark *former) {
    const bool is_soft = row->waiting == 0 &&
                         is_punctual(former->heard_ms, row->heard_ms, 2 * LIMIT_WATERMARKS_IDLE_MS);

    row->heard_ms = former->heard_ms;
    row->complete_ms = former->complete_ms;
    return is_soft;
}

static bool undo_in_contact(Redoubt__Contact *row, const Redoubt__Contact *former) {
    if (row->seen != NULL && former->seen != NULL) {
        row->seen->index = former->seen->index;
    }
    return true;
}

static bool undo_soft_fields(enum record_kind kind, void *row, const void *former) {
    return kind == RECORD_GROUP_LOG   ? undo_in_group_log(row, former)
           : kind == RECORD_WATERMARK ? undo_in_watermark(row, former)
                                      : undo_in_contact(row, former);
}

static bool is_equal(const struct held *held, const uint8_t *data, size_t len) {
    return held->data != NULL && held->len == len && memcmp(held->data, data, len) == 0;
}

/* Returns false also if the bytes are no record of this kind. */
static bool differs_softly(enum record_kind kind, const struct held *former, const uint8_t *data,
                           size_t len) {
    ProtobufCMessage *row = NULL, *was = NULL;
    AUTO(buf_fini) struct buf undone;

    buf_init(&undone, LIMIT_RECORD);
    if (former->data != NULL && record_unpack(kind, data, len, &row) == OK &&
        record_unpack(kind, former->data, former->len, &was) == OK &&
        undo_soft_fields(kind, row, was)) {
        record_pack(&undone, kind, row);
    }
    protobuf_c_message_free_unpacked(row, NULL);
    protobuf_c_message_free_unpacked(was, NULL);
    return !undone.failed && undone.len > 0 && is_equal(former, undone.data, undone.len);
}

/* Compares the row with its visible version. With `keeps`, a changed row becomes that version. */
static enum rehearsal take_row(const struct txn *txn, const struct hot_row *row, bool keeps) {
    struct view stored = txn->view;
    AUTO(view_release) struct held base = {.data = NULL};
    AUTO(view_release) struct held former = {.data = NULL};
    struct key key = {.len = row->key_len};

    stored.changes = NULL;
    memcpy(key.data, row->key, row->key_len);
    if (row->data == NULL || view_hold(&stored, FAMILY_STATE, &key, &base) != OK ||
        view_hold_soft(&stored, &key, &former) != OK) {
        return REHEARSAL_NEWS;
    }
    if (is_equal(&former, row->data, row->len)) {
        return REHEARSAL_NOTHING;
    }
    const struct hot_row under = {FAMILY_STATE, key.data, key.len, base.data, base.len};
    const bool is_soft = keeps
                             ? soft_rows_put(txn->engine->soft, &under, row->data, row->len)
                             : differs_softly(RECORD_GROUP_LOG, &former, row->data, row->len) ||
                                   differs_softly(RECORD_WATERMARK, &former, row->data, row->len) ||
                                   differs_softly(RECORD_CONTACT, &former, row->data, row->len);

    return is_soft ? REHEARSAL_SOFT : REHEARSAL_NEWS;
}

static enum rehearsal take_rows(const struct txn *txn, bool keeps) {
    const struct changes *changes = &txn->changes[FAMILY_STATE];
    enum rehearsal largest = REHEARSAL_NOTHING;
    struct hot_row row;

    for (size_t i = 0; i < changes->n && largest != REHEARSAL_NEWS; i++) {
        const enum rehearsal change = changes_row(changes, i, FAMILY_STATE, &row)
                                          ? take_row(txn, &row, keeps)
                                          : REHEARSAL_NOTHING;

        largest = change > largest ? change : largest;
    }
    return largest;
}

void txn_begin_rehearsal(struct txn *txn) {
    CHECK(txn->changes[FAMILY_STATE].n == 0);
    txn->view.is_rehearsal = true;
}

enum rehearsal txn_end_rehearsal(struct txn *txn) {
    enum rehearsal change = txn->changes[FAMILY_INDEX].n > 0 || txn->n_dirty > 0
                                ? REHEARSAL_NEWS
                                : take_rows(txn, false);

    change = change == REHEARSAL_SOFT ? take_rows(txn, true) : change;
    txn->view.is_rehearsal = false;
    txn_discard(txn);
    return change;
}

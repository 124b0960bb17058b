/* Stores the records of ended sessions and of used authorization codes (storage/sign_outs.h). The
 * head of the directory has their digest and their earliest expiry. */
#include "storage/sign_outs.h"

#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"

#include <stdlib.h>

/* Returns the row of an identity, or a new row. The caller must pass it to store_row(). */
static Redoubt__SignOuts *edit_row(struct txn *txn, Redoubt__Directory *head,
                                   const char *identity) {
    Redoubt__SignOuts *row = NULL;

    CHECK(view_sign_outs(txn_view(txn), identity, &row) == OK);
    if (row == NULL) {
        row = message_new(&redoubt__sign_outs__descriptor);
        text_set(&row->identity, identity);
    }
    head->sign_outs ^= sign_outs_digest(row);
    return row;
}

static void note_expiry(Redoubt__Directory *head, const ProtobufCBinaryData *list) {
    for (size_t i = 0; i < sign_outs_count(list); i++) {
        const int64_t expires_ms = sign_out_at(list, i).expires_ms;

        if (!head->has_sign_outs_due_ms || expires_ms < head->sign_outs_due_ms) {
            head->has_sign_outs_due_ms = true;
            head->sign_outs_due_ms = expires_ms;
        }
    }
}

/* Stores and frees the row. The caller stores the head. */
static void store_row(struct txn *txn, Redoubt__Directory *head, Redoubt__SignOuts *row) {
    row->has_records = row->records.len > 0;
    row->has_used_codes = row->used_codes.len > 0;
    head->sign_outs ^= sign_outs_digest(row);
    head->has_sign_outs = head->sign_outs != 0;
    note_expiry(head, &row->records);
    note_expiry(head, &row->used_codes);
    txn_put_sign_outs(txn, row);
    sign_outs_release(&row);
}

static void merge_into(ProtobufCBinaryData *list, const ProtobufCBinaryData *more) {
    ProtobufCBinaryData merged;

    CHECK(sign_outs_merge(list, more, &merged));
    free(list->data);
    *list = merged;
}

/* --- expiry --- */

struct sweep {
    Redoubt__Directory *head;
    int64_t now_ms;
    char **identities; /* owned: the rows that have something to remove */
    size_t n;
};

static bool has_expired_record(const ProtobufCBinaryData *list, int64_t now_ms) {
    for (size_t i = 0; i < sign_outs_count(list); i++) {
        if (sign_out_at(list, i).expires_ms <= now_ms) {
            return true;
        }
    }
    return false;
}

static bool sweep_row(void *arg, const Redoubt__SignOuts *row) {
    struct sweep *sweep = arg;

    if (has_expired_record(&row->records, sweep->now_ms) ||
        has_expired_record(&row->used_codes, sweep->now_ms)) {
        sweep->identities = must_realloc(sweep->identities, sweep->n + 1, sizeof(char *));
        sweep->identities[sweep->n++] = text_dup(row->identity);
    } else {
        note_expiry(sweep->head, &row->records);
        note_expiry(sweep->head, &row->used_codes);
    }
    return true;
}

static void expire(struct txn *txn, Redoubt__Directory *head, int64_t now_ms) {
    struct sweep sweep = {.head = head, .now_ms = now_ms};

    head->has_sign_outs_due_ms = false;
    CHECK(view_each_sign_outs(txn_view(txn), "", sweep_row, &sweep) == OK);
    for (size_t i = 0; i < sweep.n; i++) {
        Redoubt__SignOuts *row = edit_row(txn, head, sweep.identities[i]);

        sign_outs_expire(&row->records, now_ms);
        sign_outs_expire(&row->used_codes, now_ms);
        store_row(txn, head, row);
    }
    texts_free(&sweep.identities, &sweep.n);
}

/* --- the commands --- */

void sign_outs_merge_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__SignOutsMerge *command, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    bool is_valid = command->n_rows > 0 || command->has_expired_ms;

    for (size_t i = 0; is_valid && i < command->n_rows; i++) {
        is_valid = sign_outs_are_valid(command->rows[i]->identity, &command->rows[i]->records);
    }
    if (!is_valid) {
        refuse_malformed(result);
        return;
    }
    head = state_directory(txn, context);
    for (size_t i = 0; i < command->n_rows; i++) {
        Redoubt__SignOuts *row = edit_row(txn, head, command->rows[i]->identity);

        merge_into(&row->records, &command->rows[i]->records);
        store_row(txn, head, row);
    }
    if (command->has_expired_ms) {
        expire(txn, head, command->expired_ms);
    }
    txn_put_directory(txn, head);
}

void login_code_use_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__LoginCodeUse *command, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *head = NULL;

    if (!sign_outs_are_valid(command->identity, &command->record) ||
        sign_outs_count(&command->record) != 1 ||
        sign_out_at(&command->record, 0).session == SIGN_OUT_ALL) {
        refuse_malformed(result);
        return;
    }
    const struct sign_out code = sign_out_at(&command->record, 0);

    head = state_directory(txn, context);
    Redoubt__SignOuts *row = edit_row(txn, head, command->identity);

    /* The proposer has checked both conditions, and reports the cause when it prepares again. */
    if (sign_outs_find(&row->used_codes, code.person, code.session, NULL) ||
        !sign_outs_have_room(&row->used_codes, code.person)) {
        sign_outs_release(&row);
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    merge_into(&row->used_codes, &command->record);
    store_row(txn, head, row);
    txn_put_directory(txn, head);
}

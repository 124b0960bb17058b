#include "api/restore/undo/undo_slots.h"

#include "base/iso_time.h"
#include "model/json_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A batch ends at either limit. The step that passes the limit can add a user with all its groups
 * and policies, which still fits into ITEMS_DOCUMENT_MAX. */
enum { BATCH_ITEMS = 512, BATCH_BYTES = 256 * 1024 };

/* An item comes after those that it refers to. Removals run in the opposite order. */
static const unsigned order[] = {
    DIRECTORY_ACCOUNT,
    DIRECTORY_POLICY,
    DIRECTORY_GROUP,
    DIRECTORY_ROLE,
    DIRECTORY_USER,
    DIRECTORY_ACCESS_KEY,
    DIRECTORY_MACHINE,
    DIRECTORY_INSTANCE_PROFILE,
    DIRECTORY_OPEN_ID_PROVIDER,
    DIRECTORY_TRUST_ANCHOR,
    DIRECTORY_REVOCATION_LIST,
    DIRECTORY_ANYWHERE_PROFILE,
    DIRECTORY_SETTINGS,
    ITEM_KEY,
    ITEM_ALIAS,
    ITEM_GRANT,
    ITEM_SECRET,
};

/* --- rows --- */

json_t *undo_row_new(unsigned kind, const char *account, const char *name, const char *outcome) {
    json_t *row = json_pack("{ss ss* ss ss s[]}", "kind", undo_kind_word(kind), "account", account,
                            "name", name, "outcome", outcome, "details");

    CHECK(row != NULL);
    return row;
}

static void add_detail(json_t *row, const char *fmt, va_list args) PRINTF_LIKE(2, 0);
static void add_detail(json_t *row, const char *fmt, va_list args) {
    json_t *text = json_vsprintf(fmt, args);

    CHECK(json_array_append_new(json_object_get(row, "details"),
                                text != NULL ? text : json_string("a text that is not UTF-8")) ==
          0);
}

void undo_row_add(json_t *row, const char *fmt, ...) {
    va_list args;

    va_start(args, fmt);
    add_detail(row, fmt, args);
    va_end(args);
}

json_t *undo_row_of_newcomer(unsigned kind, const char *account, const char *name,
                             int64_t created_ms, int64_t moment_ms) {
    json_t *row = undo_row_new(kind, account, name, UNDO_NEW);
    char time[ISO_TIME];

    iso_time(created_ms, time);
    if (kind != ITEM_ALIAS) { /* `created_ms` is then the date of its key */
        undo_row_add(row, "It was created at %s%s.", time,
                     created_ms < moment_ms ? ", but the backup lacks it at the restored time"
                                            : "");
    }
    return row;
}

bool undo_row_changes(const json_t *row) {
    const json_t *outcome = json_object_get(row, "outcome");

    return json_text_is(outcome, UNDO_RECREATED) || json_text_is(outcome, UNDO_CHANGED) ||
           json_text_is(outcome, UNDO_REMOVED);
}

json_t *slot_report(struct undo_plan *plan, const struct undo_slot *slot, const char *outcome) {
    struct item_facts facts;

    item_facts_read(slot->then != NULL ? slot->then : slot->now, &facts);
    json_t *row = undo_row_new(slot->kind, facts.account, facts.label, outcome);

    CHECK(json_array_append_new(plan->rows, row) == 0);
    return row;
}

bool slot_leave(struct undo_plan *plan, struct undo_slot *slot, const char *outcome,
                const char *fmt, ...) {
    va_list args;

    slot->is_done = slot->is_stuck = true;
    slot->is_kept = strcmp(outcome, UNDO_KEPT) == 0;
    va_start(args, fmt);
    add_detail(slot_report(plan, slot, outcome), fmt, args);
    va_end(args);
    return false;
}

/* --- slots --- */

void undo_plan_add(struct undo_plan *plan, bool is_present, const Redoubt__RestoreItem *item,
                   const char *group) {
    if (plan->n_slots == plan->room) {
        plan->room = 2 * plan->room + BATCH_ITEMS;
        plan->slots = must_realloc(plan->slots, plan->room, sizeof(*plan->slots));
    }
    struct undo_slot *slot = &plan->slots[plan->n_slots++];

    *slot = (struct undo_slot){
        .name = text_dup(item->name), .kind = item_kind_of(item->name), .group = group};
    *(is_present ? &slot->now : &slot->then) = message_copy(&item->base);
}

static void slot_fini(struct undo_slot *slot) {
    free(slot->name);
    item_release(&slot->then);
    item_release(&slot->now);
}

void undo_plan_fini(struct undo_plan *plan) {
    for (size_t i = 0; i < plan->n_slots; i++) {
        slot_fini(&plan->slots[i]);
    }
    for (size_t i = 0; i < plan->n_batches; i++) {
        redoubt__restore_items__free_unpacked(plan->batches[i].items, NULL);
    }
    free(plan->slots);
    free(plan->batches);
    free(plan->dirty);
    json_decref(plan->rows);
    *plan = (struct undo_plan){.rows = NULL};
}

static int compare_slots(const void *a, const void *b) {
    return strcmp(((const struct undo_slot *)a)->name, ((const struct undo_slot *)b)->name);
}

/* Sorts the slots, and joins the two slots of each name. */
static void join_slots(struct undo_plan *plan) {
    size_t n = 0;

    if (plan->n_slots > 0) {
        qsort(plan->slots, plan->n_slots, sizeof(*plan->slots), compare_slots);
    }
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i], *kept = &plan->slots[n > 0 ? n - 1 : 0];

        if (n == 0 || strcmp(kept->name, slot->name) != 0) {
            plan->slots[n++] = *slot;
            continue;
        }
        if (kept->now == NULL && slot->now != NULL) {
            kept->now = slot->now;
            kept->group = slot->group;
            slot->now = NULL;
        } else if (kept->then == NULL) {
            kept->then = slot->then;
            slot->then = NULL;
        }
        slot_fini(slot);
    }
    plan->n_slots = n;
}

struct undo_slot *slot_find(const struct undo_plan *plan, const char *fmt, ...) {
    char name[ITEM_NAME];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(name, sizeof(name), fmt, args);
    va_end(args);
    return plan->n_slots > 0 ? bsearch(&(struct undo_slot){.name = name}, plan->slots,
                                       plan->n_slots, sizeof(*plan->slots), compare_slots)
                             : NULL;
}

struct undo_slot *slot_of_entry(const struct undo_plan *plan, enum directory_kind kind,
                                const char *account, const char *name) {
    struct directory_name full;

    return directory_name(&full, kind, account, name) ? slot_find(plan, "%s", full.text) : NULL;
}

bool items_are_equal(const Redoubt__RestoreItem *a, const Redoubt__RestoreItem *b) {
    uint8_t of_a[DIGEST_SIZE], of_b[DIGEST_SIZE];

    item_digest(&a->base, of_a);
    item_digest(&b->base, of_b);
    return memcmp(of_a, of_b, DIGEST_SIZE) == 0;
}

/* --- batches --- */

void slot_touch(struct undo_plan *plan, struct undo_slot *slot) {
    if (slot->is_dirty) {
        return;
    }
    slot->is_dirty = true;
    slot->was_there = slot->now != NULL;
    if (slot->was_there) {
        item_digest(&slot->now->base, slot->expected);
        plan->dirty_bytes += redoubt__restore_item__get_packed_size(slot->now);
    }
    plan->dirty[plan->n_dirty++] = slot;
}

void slot_replace(struct undo_plan *plan, struct undo_slot *slot, Redoubt__RestoreItem *item) {
    slot_touch(plan, slot);
    item_release(&slot->now);
    slot->now = item;
    plan->dirty_bytes += item != NULL ? redoubt__restore_item__get_packed_size(item) : 0;
}

static Redoubt__RestoreItems *find_batch(struct undo_plan *plan, size_t first,
                                         const struct undo_slot *slot) {
    const struct undo_batch wanted = {.is_for_home = slot->kind < ITEM_KEY, .group = slot->group};

    for (size_t i = first; i < plan->n_batches; i++) {
        if (plan->batches[i].is_for_home == wanted.is_for_home &&
            texts_are_equal(plan->batches[i].group, wanted.group)) {
            return plan->batches[i].items;
        }
    }
    plan->batches = must_realloc(plan->batches, plan->n_batches + 1, sizeof(*plan->batches));
    struct undo_batch *batch = &plan->batches[plan->n_batches++];

    *batch = wanted;
    batch->items = message_new(&redoubt__restore_items__descriptor);
    batch->items->items = must_calloc(plan->n_dirty, sizeof(Redoubt__RestoreItem *));
    return batch->items;
}

/* An item that needs its secret gets one empty plaintext, which the sender fills. */
static Redoubt__RestoreItem *request_of(const struct undo_slot *slot) {
    Redoubt__RestoreItem *item = slot->now != NULL
                                     ? message_copy(&slot->now->base)
                                     : message_new(&redoubt__restore_item__descriptor);

    text_set(&item->name, slot->name);
    if (slot->was_there) {
        item->has_expected = true;
        bytes_set(&item->expected, &(ProtobufCBinaryData){
                                       .data = (uint8_t *)(uintptr_t)slot->expected,
                                       .len = DIGEST_SIZE,
                                   });
    }
    if (slot->is_new) {
        item->plaintexts = must_calloc(1, sizeof(*item->plaintexts));
        item->n_plaintexts = 1;
    }
    return item;
}

static void flush(struct undo_plan *plan) {
    const size_t first = plan->n_batches;

    for (size_t i = 0; i < plan->n_dirty; i++) {
        struct undo_slot *slot = plan->dirty[i];

        if (slot->was_there || slot->now != NULL) {
            Redoubt__RestoreItems *batch = find_batch(plan, first, slot);

            batch->items[batch->n_items++] = request_of(slot);
        }
        slot->is_dirty = slot->is_new = false;
    }
    plan->n_dirty = plan->dirty_bytes = 0;
}

void slots_may_flush(struct undo_plan *plan) {
    if (plan->n_dirty >= BATCH_ITEMS || plan->dirty_bytes >= BATCH_BYTES) {
        flush(plan);
    }
}

/* --- the selection --- */

static void raise_match(struct undo_slot *slot, enum undo_match match) {
    slot->match = match > slot->match ? match : slot->match;
}

static void match_item(const struct undo_plan *plan, struct undo_slot *slot,
                       const Redoubt__RestoreItem *item) {
    struct item_facts facts;

    if (item == NULL) {
        return;
    }
    item_facts_read(item, &facts);
    raise_match(slot, undo_choice_match(plan->choice, slot->kind, facts.account, facts.label));
    struct undo_slot *key = slot->kind == ITEM_ALIAS ? key_parent(plan, slot) : NULL;

    if (key != NULL) { /* "key/alias/NAME" names the alias's key */
        raise_match(key,
                    undo_choice_match(plan->choice, ITEM_KEY, facts.account, facts.place.name));
    }
}

static void select_slots(struct undo_plan *plan) {
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];

        if (slot->kind < ITEM_KINDS && undo_kind_word(slot->kind) != NULL) {
            match_item(plan, slot, slot->then != NULL ? slot->then : slot->now);
            match_item(plan, slot, slot->holder != NULL ? slot->holder->now : NULL);
        }
    }
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];
        const struct undo_slot *parent =
            slot->kind < ITEM_KEY ? identity_parent(plan, slot) : key_parent(plan, slot);

        if (parent != NULL && slot->match != MATCH_NAMED) {
            raise_match(slot, parent->match == MATCH_NAMED ? MATCH_SELECTED : parent->match);
        }
    }
}

/* --- the steps --- */

void slot_restore(struct undo_plan *plan, struct undo_slot *slot) {
    if (!slot->is_done) {
        slot->is_done = true;
        (slot->kind < ITEM_KEY ? identity_restore : key_item_restore)(plan, slot);
    }
}

bool slot_pull(struct undo_plan *plan, struct undo_slot *slot, struct undo_slot *needed) {
    struct item_facts facts;

    if (needed == NULL || needed->then == NULL) {
        return slot_leave(plan, slot, UNDO_REFUSED,
                          "It needs something that the backup lacks. Try a slightly later time.");
    }
    if (needed->match != MATCH_EXCEPTED) {
        slot_restore(plan, needed);
    }
    if (needed->is_done && !needed->is_stuck && needed->now != NULL) {
        return true;
    }
    item_facts_read(needed->then, &facts);
    const bool is_kept = needed->match == MATCH_EXCEPTED || needed->is_kept;

    return slot_leave(plan, slot, is_kept ? UNDO_KEPT : UNDO_REFUSED,
                      "It needs %s/%s, which is not restored.", undo_kind_word(needed->kind),
                      facts.label);
}

bool slot_is_due(const struct undo_slot *slot) {
    return !slot->is_done && (slot->match == MATCH_SELECTED || slot->match == MATCH_NAMED);
}

/* The default target of an alias has to be created before the others. */
static void restore_kind(struct undo_plan *plan, unsigned kind) {
    for (int wants_rest = kind != ITEM_ALIAS; wants_rest < 2; wants_rest++) {
        for (size_t i = 0; i < plan->n_slots; i++) {
            struct undo_slot *slot = &plan->slots[i];

            if (slot->kind == kind && slot_is_due(slot) && slot->then != NULL &&
                (wants_rest || slot->then->alias->is_default)) {
                slot_restore(plan, slot);
                slots_may_flush(plan);
            }
        }
    }
}

/* Removes or reports an item that did not exist at the restored time. An alias is as old as its
 * key. An account is never removed, because it may have secrets in any region. */
static void handle_newcomer(struct undo_plan *plan, struct undo_slot *slot) {
    const struct undo_slot *key = slot->kind == ITEM_ALIAS ? key_parent(plan, slot) : NULL;
    struct item_facts facts;

    item_facts_read(slot->now, &facts);
    const int64_t created_ms =
        key != NULL && key->now != NULL ? key->now->key->created_ms : facts.created_ms;

    slot->is_done = true;
    if (slot->kind == DIRECTORY_SETTINGS ||
        (slot->kind != DIRECTORY_ACCOUNT &&
         undo_choice_removes(plan->choice, created_ms, plan->moment_ms))) {
        (slot->kind < ITEM_KEY ? identity_remove : key_item_remove)(plan, slot);
    } else {
        CHECK(json_array_append_new(plan->rows,
                                    undo_row_of_newcomer(slot->kind, facts.account, facts.label,
                                                         created_ms, plan->moment_ms)) == 0);
    }
}

static void remove_kind(struct undo_plan *plan, unsigned kind) {
    for (size_t i = 0; i < plan->n_slots; i++) {
        struct undo_slot *slot = &plan->slots[i];

        if (slot->kind == kind && slot_is_due(slot) && slot->then == NULL && slot->now != NULL &&
            slot->original == NULL) {
            handle_newcomer(plan, slot);
            slots_may_flush(plan);
        }
    }
}

void undo_plan_make(struct undo_plan *plan) {
    join_slots(plan);
    plan->rows = json_array();
    plan->dirty = must_calloc(plan->n_slots + 1, sizeof(struct undo_slot *));
    CHECK(plan->rows != NULL);
    names_link(plan);
    select_slots(plan);
    names_restore(plan);
    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        if (order[i] == DIRECTORY_ACCESS_KEY) { /* newer keys make room for the former ones */
            remove_kind(plan, order[i]);
        }
        restore_kind(plan, order[i]);
    }
    for (size_t i = ARRAY_LEN(order); i > 0; i--) {
        remove_kind(plan, order[i - 1]);
    }
    flush(plan);
}

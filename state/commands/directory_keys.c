/* Keeps deactivated access keys inactive, whichever copy of the directory replaces this one.
 *
 * Every deactivation leaves a record, and the regions exchange these records without the home. No
 * region stores a key as active while its record is in force. Only a reactivation at the home lifts
 * a record, and only as far as the home knows it, so a later deactivation wins.
 *
 * A deletion leaves a record too. If a forced move of the home loses the deletion, the key returns
 * as an inactive key. Two things undo a deletion: a restore of the region that has deleted the key,
 * and `backup undo`. A key that the undo brings back has a stamp of its own, because it may reach a
 * region before the changed record does. */
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

/* The deactivation records during one command. They are read when they are first needed. */
struct records {
    struct txn *txn;
    Redoubt__Directory *directory;
    Redoubt__Deactivations *all; /* owned */
    bool is_changed;
};

static uint64_t higher(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

static Redoubt__Deactivation *find_record(struct records *records, const char *key_id) {
    if (records->all == NULL) {
        CHECK(view_deactivations(txn_view(records->txn), &records->all) == OK);
    }
    if (records->all == NULL) {
        records->all = message_new(&redoubt__deactivations__descriptor);
    }
    return deactivation_find(records->all, key_id);
}

/* Returns the record of a key for a change, and adds the record if it is missing. */
static Redoubt__Deactivation *edit_record(struct records *records, const char *key_id) {
    const size_t size = sizeof(Redoubt__Deactivation *);
    Redoubt__Deactivation *record = find_record(records, key_id);
    Redoubt__Deactivations *all = records->all;
    size_t at;

    records->is_changed = true;
    if (record != NULL) {
        return record;
    }
    if (all->n_items >= DEACTIVATIONS_MAX) {
        at = deactivations_find_least(all);
        redoubt__deactivation__free_unpacked(all->items[at], NULL);
        all->n_items--;
        memmove(all->items + at, all->items + at + 1, (all->n_items - at) * size);
    }
    record = message_new(&redoubt__deactivation__descriptor);
    text_set(&record->key_id, key_id);
    record->has_stamp = record->has_lifted = record->has_is_deleted = true;
    all->items = must_realloc(all->items, all->n_items + 1, size);
    for (at = all->n_items++; at > 0 && strcmp(all->items[at - 1]->key_id, key_id) > 0; at--) {
        all->items[at] = all->items[at - 1];
    }
    all->items[at] = record;
    return record;
}

/* This is a step of the hash function FNV-1a, on a whole number instead of a byte. */
static uint64_t mix(uint64_t digest, uint64_t value) {
    return (digest ^ value) * UINT64_C(0x100000001b3);
}

/* Stores the records if they have changed, and frees them. The caller stores the directory. */
static void finish(struct records *records) {
    uint64_t digest = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; records->is_changed && i < records->all->n_items; i++) {
        const Redoubt__Deactivation *item = records->all->items[i];

        for (const char *at = item->key_id; *at != '\0'; at++) {
            digest = mix(digest, (uint8_t)*at);
        }
        digest = mix(mix(digest, item->stamp), item->lifted);
        digest = mix(mix(digest, item->deletion), item->is_deleted ? 1 : 0);
    }
    if (records->is_changed) {
        txn_put_deactivations(records->txn, records->all);
        records->directory->has_deactivations = true;
        records->directory->deactivations = digest;
    }
    redoubt__deactivations__free_unpacked(records->all, NULL);
}

static bool is_restored(const Redoubt__Deactivation *record, const Redoubt__AccessKey *key) {
    return record != NULL && record->is_deleted && key->restored > record->deletion;
}

static bool is_in_force(const Redoubt__Deactivation *record, const Redoubt__AccessKey *key) {
    return record != NULL && ((record->is_deleted && !is_restored(record, key)) ||
                              record->stamp > higher(record->lifted, key->lifted));
}

static void set_deletion(Redoubt__Deactivation *record, uint64_t stamp, bool is_deleted,
                         const char *region) {
    record->has_deletion = true;
    record->deletion = stamp;
    record->is_deleted = is_deleted;
    text_set(&record->deleted_by, region);
}

static void undo_deletion(Redoubt__Deactivation *record) {
    if (record->is_deleted) {
        set_deletion(record, record->deletion + 1, false, NULL);
    }
}

/* The stamp rises even if the key is inactive, because the home may have lifted the former one. */
static void note_deactivation(struct records *records, const Redoubt__AccessKey *key,
                              int64_t now_ms) {
    Redoubt__Deactivation *record = edit_record(records, key->id);

    record->stamp =
        higher((uint64_t)now_ms, higher(record->stamp, higher(record->lifted, key->lifted)) + 1);
}

static void put_key(struct records *records, Redoubt__AccessKey *key) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;

    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = key;
    directory_put(records->txn, records->directory, &entry);
}

static void put_changed_key(struct records *records, Redoubt__AccessKey key, int64_t now_ms) {
    if (key.has_restored && is_restored(find_record(records, key.id), &key)) {
        set_deletion(edit_record(records, key.id), key.restored, false, NULL);
    }
    if (!key.active) {
        note_deactivation(records, &key, now_ms);
    } else if (is_in_force(find_record(records, key.id), &key)) {
        Redoubt__Deactivation *record = edit_record(records, key.id);

        key.has_lifted = true;
        key.lifted = record->lifted = record->stamp;
        undo_deletion(record);
    }
    put_key(records, &key);
}

void directory_put_changed(struct txn *txn, const struct apply_context *context,
                           Redoubt__Directory *directory, const Redoubt__DirectoryChange *change) {
    struct records records = {.txn = txn, .directory = directory};
    const bool has_records = context->level >= LEVEL_OF_HOME_MOVES;

    for (size_t i = 0; has_records && i < change->n_deletes; i++) {
        const char *name = change->deletes[i];

        if (directory_kind_of(name) == DIRECTORY_ACCESS_KEY) {
            Redoubt__Deactivation *record = edit_record(&records, strchr(name, '/') + 1);

            set_deletion(record, higher((uint64_t)change->now_ms, record->deletion + 1), true,
                         context->region);
        }
    }
    for (size_t i = 0; i < change->n_puts; i++) {
        const Redoubt__DirectoryEntry *entry = change->puts[i];

        if (has_records && entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
            put_changed_key(&records, *entry->access_key, change->now_ms);
        } else {
            directory_put(txn, directory, entry);
        }
    }
    finish(&records);
}

void directory_put_copied(struct txn *txn, Redoubt__Directory *directory,
                          const Redoubt__DirectoryCopy *copy) {
    struct records records = {.txn = txn, .directory = directory};

    for (size_t i = 0; i < copy->n_puts; i++) {
        const Redoubt__DirectoryEntry *entry = copy->puts[i];

        if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY &&
            is_in_force(find_record(&records, entry->access_key->id), entry->access_key)) {
            Redoubt__AccessKey key = *entry->access_key;

            key.active = false;
            put_key(&records, &key);
        } else {
            directory_put(txn, directory, entry);
        }
    }
    finish(&records);
}

/* DIRECTORY_DEACTIVATE deactivates an access key in a region that need not be the home. */
void directory_deactivate_apply(struct txn *txn, const struct apply_context *context,
                                const Redoubt__DirectoryDeactivate *command,
                                Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    struct records records = {.txn = txn};
    struct directory_name name;

    if (!time_is_valid(command->has_now_ms, command->now_ms) || command->key_id == NULL ||
        !directory_name(&name, DIRECTORY_ACCESS_KEY, "", command->key_id)) {
        refuse_malformed(result);
        return;
    }
    entry = state_directory_entry(txn, name.text);
    if (entry == NULL) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    records.directory = directory = state_directory(txn, context);
    entry->access_key->active = false;
    put_changed_key(&records, *entry->access_key, command->now_ms);
    finish(&records);
    txn_put_directory(txn, directory);
}

/* DIRECTORY_MERGE merges the deactivation records of another region into this region's. */

static bool merge_is_valid(const Redoubt__Deactivations *merge) {
    struct directory_name name;

    for (size_t i = 0; i < merge->n_items; i++) {
        const Redoubt__Deactivation *item = merge->items[i];

        if (item->key_id == NULL || item->stamp > INT64_MAX || item->lifted > item->stamp ||
            item->deletion > INT64_MAX ||
            (item->deleted_by != NULL && !region_name_is_valid(item->deleted_by)) ||
            !directory_name(&name, DIRECTORY_ACCESS_KEY, "", item->key_id)) {
            return false;
        }
    }
    return merge->n_items > 0 && merge->n_items <= DEACTIVATIONS_MAX;
}

static void merge_one(struct records *records, const Redoubt__Deactivation *item,
                      const char *region) {
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    Redoubt__Deactivation *record = edit_record(records, item->key_id);
    const bool is_home = strcmp(records->directory->home, region) == 0;
    const bool has_new_deletion = deletion_is_newer(item, record);
    struct directory_name name;

    record->stamp = higher(record->stamp, item->stamp);
    record->lifted = higher(record->lifted, item->lifted);
    if (has_new_deletion) {
        set_deletion(record, item->deletion, item->is_deleted, item->deleted_by);
    }
    CHECK(directory_name(&name, DIRECTORY_ACCESS_KEY, "", item->key_id));
    entry = state_directory_entry(records->txn, name.text);
    if (entry == NULL || !entry->access_key->active) {
        return;
    }
    /* A home learns of its own deletion from another region only after it has been restored.
     * A home in a group keeps the deletion, because it recovers its lost changes from the other
     * members. */
    if (is_home && !records->directory->is_grouped && has_new_deletion &&
        texts_are_equal(record->deleted_by, region)) {
        undo_deletion(record);
    }
    if (is_in_force(record, entry->access_key)) {
        entry->access_key->active = false;
        put_key(records, entry->access_key);
    } else if (is_home && (has_new_deletion || record->lifted > entry->access_key->lifted)) {
        /* A copy may have stored the key as inactive, so the home sends the key again. */
        entry->access_key->has_lifted = true;
        entry->access_key->lifted = higher(entry->access_key->lifted, record->lifted);
        put_key(records, entry->access_key);
    }
}

void deactivations_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__Deactivations *merge, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;
    struct records records = {.txn = txn};

    if (!merge_is_valid(merge)) {
        refuse_malformed(result);
        return;
    }
    records.directory = directory = state_directory(txn, context);
    (void)find_record(&records, merge->items[0]->key_id); /* this loads the records */
    for (size_t i = 0; i < merge->n_items; i++) {
        if (deactivation_is_news(records.all, merge->items[i])) {
            merge_one(&records, merge->items[i], context->region);
        }
    }
    finish(&records);
    txn_put_directory(txn, directory);
}

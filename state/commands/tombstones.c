#include "state/commands/tombstones.h"

#include "base/check.h"
#include "base/limits.h"
#include "state/commands/state.h"
#include "storage/origin.h"

#include <string.h>

static Redoubt__Tombstone *tombstone_by(Redoubt__Tombstone *record, const char *region) {
    if (strcmp(record->region, region) == 0) {
        return record;
    }
    for (size_t i = 0; i < record->n_others; i++) {
        if (strcmp(record->others[i]->region, region) == 0) {
            return record->others[i];
        }
    }
    return NULL;
}

static bool is_superseded(const Redoubt__Tombstone *record, const char *region, int64_t epoch_ms) {
    for (size_t i = 0; record != NULL && epoch_ms != 0 && i <= record->n_others; i++) {
        const Redoubt__Tombstone *tombstone = i < record->n_others ? record->others[i] : record;
        if (sender_is_later(tombstone->epoch_ms, tombstone->region, epoch_ms, region)) {
            return true;
        }
    }
    return false;
}

enum tombstone_verdict tombstone_judge(struct txn *txn, const char *account, const char *name,
                                       const char *suffix, const char *region, uint64_t generation,
                                       int64_t epoch_ms) {
    AUTO(tombstone_release)
    Redoubt__Tombstone *record = state_tombstone(txn, account, name, suffix);
    const Redoubt__Tombstone *tombstone = record == NULL ? NULL : tombstone_by(record, region);

    if (tombstone == NULL || tombstone->generation < generation) {
        return is_superseded(record, region, epoch_ms) ? TOMBSTONE_DEAD : TOMBSTONE_NONE;
    }
    return tombstone->promoted ? TOMBSTONE_PROMOTED : TOMBSTONE_DEAD;
}

static void tombstone_set(Redoubt__Tombstone *tombstone, uint64_t generation, bool promoted,
                          int64_t now_ms) {
    tombstone->has_generation = true;
    tombstone->generation = generation;
    tombstone->has_promoted = true;
    tombstone->promoted = promoted;
    tombstone->has_buried_ms = true;
    tombstone->buried_ms = now_ms;
}

static Redoubt__Tombstone *tombstone_new(const char *region) {
    Redoubt__Tombstone *tombstone = message_new(&redoubt__tombstone__descriptor);

    text_set(&tombstone->region, region);
    return tombstone;
}

/* Adds a tombstone for another region. A deployment has at most LIMIT_PEERS regions, so a full
 * record must include regions that were removed. The oldest tombstone is then dropped. */
static Redoubt__Tombstone *tombstone_add(Redoubt__Tombstone *record, const char *region) {
    if (record->n_others == LIMIT_PEERS) {
        redoubt__tombstone__free_unpacked(record->others[0], NULL);
        memmove(&record->others[0], &record->others[1],
                (record->n_others - 1) * sizeof(*record->others));
        record->n_others--;
    }
    record->others = must_realloc(record->others, record->n_others + 1, sizeof(*record->others));
    record->others[record->n_others] = tombstone_new(region);
    return record->others[record->n_others++];
}

void tombstone_raise(struct txn *txn, const char *account, const char *name, const char *suffix,
                     const char *region, uint64_t generation, int64_t epoch_ms, bool promoted,
                     int64_t now_ms) {
    AUTO(tombstone_release)
    Redoubt__Tombstone *record = state_tombstone(txn, account, name, suffix);
    Redoubt__Tombstone *tombstone;

    if (record == NULL) {
        record = tombstone_new(region);
        tombstone = record;
    } else {
        tombstone = tombstone_by(record, region);
        if (tombstone == NULL) {
            tombstone = tombstone_add(record, region);
        } else if (tombstone->generation > generation) {
            return;
        } else if (tombstone->generation == generation) {
            promoted = promoted || tombstone->promoted;
        }
    }
    tombstone_set(tombstone, generation, promoted, now_ms);
    if (epoch_ms > tombstone->epoch_ms) {
        tombstone->has_epoch_ms = true;
        tombstone->epoch_ms = epoch_ms;
    }
    txn_put_tombstone(txn, account, name, suffix, record);
}

void secret_bury(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                 int64_t now_ms) {
    const Redoubt__Origin *origin = secret->promoted_from;

    if (origin != NULL) {
        tombstone_raise(txn, account, secret->name, secret->suffix, origin->region,
                        origin->generation, origin->epoch_ms, true, now_ms);
    }
    txn_delete_secret(txn, account, secret);
}

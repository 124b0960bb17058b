/* Commands for the identity directory, which holds the IAM users, groups, roles, access keys and
 * policies. One region, the "home", changes the directory, and the other regions copy it. */
#include "storage/directory.h"
#include "base/limits.h"
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/lives.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <stdlib.h>
#include <string.h>

/* Sets the first revision of a new directory.
 *
 * This region may have lost its data and started afresh while other regions still hold copies of
 * its old directory. The new revisions must be higher than the old ones, so they start at the time,
 * in milliseconds, at which the region's first recorded incarnation (lives.h) began.
 *
 * If a later incarnation has begun since then, a restore may have discarded directory changes that
 * other regions have copied. The revision then skips ahead, and the skipped range is recorded so
 * that those regions can detect the loss. */
static void begin_revisions(struct txn *txn, const struct apply_context *context,
                            Redoubt__Directory *directory) {
    AUTO(lives_release) Redoubt__Lives *lives = state_lives(txn);

    if (context->revisions == 0 || lives == NULL || lives->n_items < 2) {
        return;
    }
    directory->has_began = true;
    directory->began = lives->items[1]->revisions;
    directory->revision = directory->began;
    if (directory->began < context->revisions) {
        directory_raise_revision(directory, context->revisions);
    }
}

Redoubt__Directory *state_directory(struct txn *txn, const struct apply_context *context) {
    Redoubt__Directory *directory = NULL;

    CHECK(view_directory(txn_view(txn), &directory) == OK);
    if (directory == NULL) {
        directory = message_new(&redoubt__directory__descriptor);
        text_set(&directory->home, context->region);
        directory->has_epoch = true;
        directory->epoch = 1;
        directory->has_revision = true;
        begin_revisions(txn, context, directory);
    }
    return directory;
}

Redoubt__DirectoryEntry *state_directory_entry(struct txn *txn, const char *name) {
    Redoubt__DirectoryEntry *entry = NULL;

    CHECK(view_directory_entry(txn_view(txn), name, &entry) == OK);
    return entry;
}

void directory_put(struct txn *txn, Redoubt__Directory *directory,
                   const Redoubt__DirectoryEntry *entry) {
    Redoubt__DirectoryEntry dated = *entry;

    dated.has_revision = true;
    dated.revision = ++directory->revision;
    dated.has_epoch = true;
    dated.epoch = directory->epoch;
    txn_put_directory_entry(txn, &dated);
}

/* Returns false if the entry would store new secret material that is encrypted under a previous
 * root key. Material that the stored entry already has is allowed, because keeping it creates no
 * new dependency on that key. */
static bool directory_secret_may_come(struct txn *txn, const Redoubt__DirectoryEntry *entry) {
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *former = NULL;
    AUTO(root_release) Redoubt__Root *root = state_root(txn);
    struct directory_secret secret, present;
    struct directory_name name;

    if (root == NULL || !directory_secret(entry, &secret) || root_seals(root, secret.sealed)) {
        return true;
    }
    CHECK(directory_name_of(&name, entry));
    former = state_directory_entry(txn, name.text);
    return former != NULL && directory_secret(former, &present) &&
           bytes_are_equal(secret.sealed, present.sealed);
}

bool directory_secrets_may_come(struct txn *txn, Redoubt__DirectoryEntry *const *entries,
                                size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (!directory_secret_may_come(txn, entries[i])) {
            return false;
        }
    }
    return true;
}

struct oldest {
    uint64_t revisions[LIMIT_DIRECTORY_COMMAND];
    size_t n;
    size_t wanted;
};

static bool note_oldest(void *arg, uint64_t revision, const char *name) {
    struct oldest *oldest = arg;

    (void)name;
    oldest->revisions[oldest->n++] = revision;
    return oldest->n < oldest->wanted;
}

/* Drops the `n` oldest records of deleted entries. All are collected in a single scan, because a
 * scan is expensive: it has to merge in all of the transaction's pending changes. */
static void forget_oldest(struct txn *txn, Redoubt__Directory *directory, size_t n) {
    struct oldest oldest = {.wanted = n};

    CHECK(n <= ARRAY_LEN(oldest.revisions));
    CHECK(view_each_directory_change(txn_view(txn), directory->forgotten, true, note_oldest,
                                     &oldest) == OK);
    CHECK(oldest.n == n);
    for (size_t i = 0; i < n; i++) {
        txn_forget_directory_deletion(txn, oldest.revisions[i]);
    }
    directory->has_forgotten = true;
    directory->forgotten = oldest.revisions[n - 1];
}

/* Deletes at most LIMIT_DIRECTORY_COMMAND entries and records the deletions. When there are more
 * than LIMIT_DIRECTORY_DELETIONS records, the oldest are dropped. */
static void directory_delete(struct txn *txn, Redoubt__Directory *directory, char *const *names,
                             size_t n) {
    size_t too_many = 0;

    for (size_t i = 0; i < n; i++) {
        txn_delete_directory_entry(txn, names[i], ++directory->revision);
        directory->has_deletions = true;
        if (directory->deletions < LIMIT_DIRECTORY_DELETIONS) {
            directory->deletions++;
        } else {
            too_many++;
        }
    }
    if (too_many > 0) {
        forget_oldest(txn, directory, too_many);
    }
}

bool directory_places_are_equal(const Redoubt__DirectoryPlace *a,
                                const Redoubt__DirectoryPlace *b) {
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return a->epoch == b->epoch && a->revision == b->revision && a->level == b->level &&
           texts_are_equal(a->after, b->after);
}

void directory_set_place(Redoubt__Directory *directory, const Redoubt__DirectoryPlace *place) {
    if (directory->place != NULL) {
        redoubt__directory_place__free_unpacked(directory->place, NULL);
    }
    directory->place = place != NULL ? message_copy(&place->base) : NULL;
}

void directory_set_home(Redoubt__Directory *directory, const char *region, const char *home) {
    directory->has_handed_over = true;
    directory->handed_over = strcmp(directory->home, region) == 0;
    text_set(&directory->home, home);
    directory_set_place(directory, NULL);
}

/* DIRECTORY_CHANGE creates, changes and deletes users, keys, roles and policies for all IAM
 * operations. The command lists the revision of every entry that the operation has read. If any of
 * those entries has changed, the result is ERR_OUTDATED and the operation prepares a new
 * command. */

/* The names in change->expected, sorted for binary search because there may be thousands. */
struct names {
    const char *items[LIMIT_DIRECTORY_COMMAND];
    size_t n;
};

static int by_name(const void *a, const void *b) {
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static bool is_expected(const struct names *names, const char *name) {
    return bsearch(&name, names->items, names->n, sizeof(names->items[0]), by_name) != NULL;
}

static bool note_names(const Redoubt__DirectoryChange *change, struct names *ret) {
    if (change->n_expected > ARRAY_LEN(ret->items)) {
        return false;
    }
    for (size_t i = 0; i < change->n_expected; i++) {
        const char *name = change->expected[i]->name;
        if (!text_is_within(name, 1, LIMIT_DIRECTORY_NAME) ||
            directory_kind_of(name) == DIRECTORY_KINDS) {
            return false;
        }
        ret->items[ret->n++] = name;
    }
    qsort(ret->items, ret->n, sizeof(ret->items[0]), by_name);
    return true;
}

static bool put_is_valid(const struct names *names, const Redoubt__DirectoryEntry *entry) {
    struct directory_name name;

    return !entry->has_revision && !entry->has_epoch && directory_name_of(&name, entry) &&
           redoubt__directory_entry__get_packed_size(entry) <= directory_entry_max(entry) &&
           is_expected(names, name.text);
}

static bool counts_are_valid(const Redoubt__DirectoryChange *change) {
    for (size_t i = 0; i < change->n_counts; i++) {
        const Redoubt__GroupCount *count = change->counts[i];
        if (!text_is_within(count->name, 1, LIMIT_DIRECTORY_NAME) || count->id == NULL ||
            directory_kind_of(count->name) != DIRECTORY_GROUP ||
            (count->by != 1 && count->by != -1)) {
            return false;
        }
    }
    return change->n_counts <= LIMIT_USER_GROUPS;
}

static bool change_is_valid(const Redoubt__DirectoryChange *change) {
    struct names names = {.n = 0};

    if (!time_is_valid(change->has_now_ms, change->now_ms) || !note_names(change, &names) ||
        change->n_puts > change->n_expected || change->n_deletes > change->n_expected ||
        !counts_are_valid(change)) {
        return false;
    }
    for (size_t i = 0; i < change->n_puts; i++) {
        if (!put_is_valid(&names, change->puts[i])) {
            return false;
        }
    }
    for (size_t i = 0; i < change->n_deletes; i++) {
        if (!is_expected(&names, change->deletes[i])) {
            return false;
        }
    }
    return true;
}

static bool is_as_expected(struct txn *txn, const Redoubt__DirectoryExpected *expected) {
    AUTO(directory_entry_release)
    Redoubt__DirectoryEntry *entry = state_directory_entry(txn, expected->name);

    return entry == NULL ? !expected->has_revision
                         : expected->has_revision && expected->revision == entry->revision;
}

/* Returns the group, owned. Returns NULL if the group was deleted or replaced, or if its member
 * count would become negative. */
static Redoubt__DirectoryEntry *counted_group(struct txn *txn, const Redoubt__GroupCount *count) {
    Redoubt__DirectoryEntry *entry = state_directory_entry(txn, count->name);

    if (entry != NULL && (strcmp(entry->group->id, count->id) != 0 ||
                          (count->by < 0 && entry->group->members == 0))) {
        redoubt__directory_entry__free_unpacked(entry, NULL);
        return NULL;
    }
    return entry;
}

static bool groups_are_there(struct txn *txn, const Redoubt__DirectoryChange *change) {
    for (size_t i = 0; i < change->n_counts; i++) {
        AUTO(directory_entry_release)
        Redoubt__DirectoryEntry *entry = counted_group(txn, change->counts[i]);
        if (entry == NULL) {
            return false;
        }
    }
    return true;
}

static void count_members(struct txn *txn, Redoubt__Directory *directory,
                          const Redoubt__DirectoryChange *change) {
    for (size_t i = 0; i < change->n_counts; i++) {
        AUTO(directory_entry_release)
        Redoubt__DirectoryEntry *entry = counted_group(txn, change->counts[i]);
        if (entry != NULL) { /* NULL if an earlier decrement in this change has emptied the group */
            entry->group->has_members = true;
            entry->group->members += (uint32_t)change->counts[i]->by;
            directory_put(txn, directory, entry);
        }
    }
}

void directory_change_apply(struct txn *txn, const struct apply_context *context,
                            const Redoubt__DirectoryChange *change, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;

    if (!change_is_valid(change)) {
        refuse_malformed(result);
        return;
    }
    directory = state_directory(txn, context);
    if (directory->is_waiting) {
        refuse(result, ERR_UNAVAILABLE, DIRECTORY_IS_MOVING ". Nothing was changed. Try again.");
        return;
    }
    if (strcmp(directory->home, context->region) != 0 && directory_move(directory) != NULL) {
        refuse(result, ERR_UNAVAILABLE,
               DIRECTORY_IS_MOVING " to %s. Nothing was changed. Try again.",
               directory->move->home);
        return;
    }
    if (strcmp(directory->home, context->region) != 0) {
        refuse(result, ERR_UNAVAILABLE, "Identities can be changed only in their home region, %s.",
               directory->home);
        return;
    }
    for (size_t i = 0; i < change->n_expected; i++) {
        if (!is_as_expected(txn, change->expected[i])) {
            refuse_default(result, ERR_OUTDATED);
            return;
        }
    }
    if (!directory_secrets_may_come(txn, change->puts, change->n_puts) ||
        !groups_are_there(txn, change)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    directory_delete(txn, directory, change->deletes, change->n_deletes);
    /* Groups are updated first, so that other regions copy a group before its users. */
    count_members(txn, directory, change);
    directory_put_changed(txn, context, directory, change);
    txn_put_directory(txn, directory);
}

/* DIRECTORY_COPY atomically applies one page of changes that the leader has fetched from the home
 * region. The result is ERR_OUTDATED, and nothing changes, if the page does not start at this
 * region's cursor (it is a duplicate or late), or if it predates a move of the home (its epoch is
 * lower). A page with secrets that are encrypted under a previous root key of this region is
 * refused too, and the leader fetches it again. */

static bool place_is_valid(const Redoubt__DirectoryPlace *place) {
    return place->has_epoch && place->epoch > 0 && place->has_revision &&
           (place->after == NULL || text_is_within(place->after, 1, LIMIT_DIRECTORY_NAME));
}

bool directory_copied_are_valid(Redoubt__DirectoryEntry *const *puts, size_t n_puts,
                                char *const *deletes, size_t n_deletes) {
    struct directory_name name;

    if (n_puts > LIMIT_DIRECTORY_PAGE || n_deletes > LIMIT_DIRECTORY_PAGE) {
        return false;
    }
    for (size_t i = 0; i < n_puts; i++) {
        const Redoubt__DirectoryEntry *entry = puts[i];
        if (entry->has_revision || entry->has_epoch || !directory_name_of(&name, entry) ||
            redoubt__directory_entry__get_packed_size(entry) > directory_entry_max(entry)) {
            return false;
        }
    }
    for (size_t i = 0; i < n_deletes; i++) {
        if (!text_is_within(deletes[i], 1, LIMIT_DIRECTORY_NAME) ||
            directory_kind_of(deletes[i]) == DIRECTORY_KINDS) {
            return false;
        }
    }
    return true;
}

static bool copy_is_valid(const Redoubt__DirectoryCopy *copy) {
    return text_is_within(copy->home, 1, LIMIT_REGION_NAME) && copy->has_revision &&
           copy->to != NULL && place_is_valid(copy->to) &&
           (copy->from == NULL || place_is_valid(copy->from)) &&
           directory_copied_are_valid(copy->puts, copy->n_puts, copy->deletes, copy->n_deletes);
}

void directory_take_copied(struct txn *txn, Redoubt__Directory *directory,
                           const Redoubt__DirectoryCopy *copy) {
    for (size_t at = 0; at < copy->n_deletes; at += LIMIT_DIRECTORY_COMMAND) {
        const size_t left = copy->n_deletes - at;

        directory_delete(txn, directory, copy->deletes + at,
                         left < LIMIT_DIRECTORY_COMMAND ? left : LIMIT_DIRECTORY_COMMAND);
    }
    directory_put_copied(txn, directory, copy);
}

void directory_copy_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__DirectoryCopy *copy, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;

    if (!copy_is_valid(copy)) {
        refuse_malformed(result);
        return;
    }
    directory = state_directory(txn, context);
    if (directory->is_grouped || strcmp(directory->home, copy->home) != 0 ||
        strcmp(copy->home, context->region) == 0 ||
        !directory_places_are_equal(directory->place, copy->from) ||
        directory->revision != copy->revision || copy->to->epoch < directory->epoch ||
        !directory_secrets_may_come(txn, copy->puts, copy->n_puts)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    directory->has_epoch = true;
    directory->epoch = copy->to->epoch;
    directory_take_copied(txn, directory, copy);
    directory_set_place(directory, copy->to);
    directory->handed_over = false;
    txn_put_directory(txn, directory);
}

/* DIRECTORY_HOME moves the directory's home to another region. The new home keeps its entries and
 * starts a new epoch, which tells the other regions that their cursors are invalid. A region that
 * follows a new home copies the whole directory again, over its existing entries. */

static bool home_is_valid(const Redoubt__DirectoryHome *home) {
    return region_name_is_valid(home->home) &&
           text_is_within(home->former_home, 1, LIMIT_REGION_NAME) && home->has_former_epoch &&
           home->has_epoch &&
           (home->epoch == home->former_epoch || home->epoch == home->former_epoch + 1);
}

void directory_home_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__DirectoryHome *home, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;

    if (!home_is_valid(home)) {
        refuse_malformed(result);
        return;
    }
    directory = state_directory(txn, context);
    const Redoubt__DirectoryMove *move = directory_move(directory);
    const bool takes_over = strcmp(home->home, context->region) == 0;

    /* A command that was built before this region followed a move must not undo the move. */
    if (directory->is_grouped || strcmp(directory->home, home->former_home) != 0 ||
        directory->epoch != home->former_epoch ||
        (move != NULL && strcmp(move->home, home->home) != 0 &&
         (takes_over || directory_is_moving(directory)))) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    if (strcmp(directory->home, home->home) != 0) {
        directory_set_home(directory, context->region, home->home);
        directory->has_epoch = true;
        directory->epoch =
            takes_over && directory_is_moving(directory) ? directory->move->epoch : home->epoch;
    }
    directory->has_overruled = home->overruled;
    directory->overruled = home->overruled;
    txn_put_directory(txn, directory);
}

/* OWN_SEAL stores directory secrets that were re-encrypted under the active root key. Their
 * plaintext is unchanged, so the entries keep their revisions and nothing is replicated. A secret
 * that has changed since the command was prepared is skipped. A concurrent change of the entry
 * cannot restore the old ciphertext (see directory_secret_may_come). */

static bool seal_is_valid(const Redoubt__OwnSeal *seal) {
    for (size_t i = 0; i < seal->n_items; i++) {
        const Redoubt__SealItem *item = seal->items[i];
        if (!text_is_within(item->name, 1, LIMIT_DIRECTORY_NAME) || !item->has_was ||
            !item->has_sealed || item->sealed.len == 0 || item->sealed.len != item->was.len) {
            return false;
        }
    }
    return seal->n_items > 0 && seal->n_items <= LIMIT_ROOT_BATCH;
}

static void seal_one(struct txn *txn, const Redoubt__SealItem *item) {
    AUTO(directory_entry_release)
    Redoubt__DirectoryEntry *entry = state_directory_entry(txn, item->name);
    struct directory_secret secret;

    if (entry != NULL && directory_secret(entry, &secret) &&
        bytes_are_equal(secret.sealed, &item->was)) {
        bytes_set(secret.sealed, &item->sealed);
        txn_put_directory_entry(txn, entry);
    }
}

void own_seal_apply(struct txn *txn, const struct apply_context *context,
                    const Redoubt__OwnSeal *seal, Redoubt__Result *result) {
    AUTO(root_release) Redoubt__Root *root = state_root(txn);

    if (!seal_is_valid(seal)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < seal->n_items; i++) {
        if (root == NULL || !root_seals(root, &seal->items[i]->sealed)) {
            refuse_default(result, ERR_OUTDATED);
            return;
        }
    }
    for (size_t i = 0; i < seal->n_items; i++) {
        seal_one(txn, seal->items[i]);
    }
}

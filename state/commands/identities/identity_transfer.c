#include "state/commands/identities/identity_transfer.h"

#include "state/commands/directory_inner.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/identities/identity_losses.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <stdlib.h>
#include <string.h>

/* The staged rows in order of name. A transaction must not be changed during a scan, so a commit
 * holds them all. An entry without content is a deletion. */
struct staged {
    struct staged_row {
        char *name;
        Redoubt__DirectoryEntry *entry;
    } * rows;
    size_t n, room;
};

static void staged_fini(struct staged *staged) {
    for (size_t i = 0; i < staged->n; i++) {
        free(staged->rows[i].name);
        directory_entry_release(&staged->rows[i].entry);
    }
    free(staged->rows);
}

static void staged_add(void *arg, const char *name, Redoubt__DirectoryEntry *entry) {
    struct staged *staged = arg;

    if (staged->n == staged->room) {
        staged->room = 2 * staged->room + LIMIT_DIRECTORY_PAGE;
        staged->rows = must_realloc(staged->rows, staged->room, sizeof(*staged->rows));
    }
    staged->rows[staged->n++] = (struct staged_row){text_dup(name), entry};
}

static bool is_deletion(const Redoubt__DirectoryEntry *entry) {
    return entry == NULL || entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO__NOT_SET;
}

/* Ends the transfer, and moves its rows into *ret. */
static void take_staged(struct group_work *work, struct staged *ret) {
    Redoubt__IdentityLog *log = work->log->identities;

    CHECK(view_each_staged_entry(txn_view(work->txn), staged_add, ret) == OK);
    for (size_t i = 0; i < ret->n; i++) {
        txn_put_staged_entry(work->txn, ret->rows[i].name, NULL);
    }
    redoubt__identity_transfer__free_unpacked(log->transfer, NULL);
    log->transfer = NULL;
}

void identities_drop_transfer(struct group_work *work) {
    AUTO(staged_fini) struct staged staged = {.n = 0};

    if (work_is_of_identities(work) && work->log->identities->transfer != NULL) {
        take_staged(work, &staged);
    }
}

void identities_note_part(struct group_work *work, const Redoubt__GroupPeer *sender,
                          const Redoubt__IdentityPart *part) {
    Redoubt__IdentityLog *log = work->log->identities;

    if (log->transfer == NULL) {
        log->transfer = message_new(&redoubt__identity_transfer__descriptor);
        text_set(&log->transfer->sender, sender->region);
        FIELD_SET(log->transfer, life, sender->life);
        FIELD_SET(log->transfer, is_whole, !part->has_since);
    }
    redoubt__directory_place__free_unpacked(log->transfer->place, NULL);
    log->transfer->place = message_copy(&part->to->base);
}

static void identities_stage(struct group_work *work, const Redoubt__GroupPeer *sender,
                             const Redoubt__IdentityPart *part) {
    static const Redoubt__DirectoryEntry deletion = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct directory_name name;

    identities_note_part(work, sender, part);
    for (size_t i = 0; i < part->n_deletes; i++) {
        txn_put_staged_entry(work->txn, part->deletes[i], &deletion);
    }
    for (size_t i = 0; i < part->n_puts; i++) {
        CHECK(directory_name_of(&name, part->puts[i]));
        txn_put_staged_entry(work->txn, name.text, part->puts[i]);
    }
}

/* --- The commit --- */

/* Returns true if two entries of one name have the same content. An entry's secret never changes,
 * and each region encrypts it differently, so the secrets are not compared. */
static bool entries_are_alike(const Redoubt__DirectoryEntry *a, const Redoubt__DirectoryEntry *b) {
    const Redoubt__DirectoryEntry *entries[] = {a, b};
    ProtobufCBinaryData packed[2];

    for (size_t i = 0; i < 2; i++) {
        AUTO(directory_entry_release)
        Redoubt__DirectoryEntry *copy = message_copy(&entries[i]->base);
        struct directory_secret secret;

        copy->has_revision = copy->has_epoch = false;
        if (directory_secret(copy, &secret)) {
            secret.sealed->len = 0;
        }
        packed[i].data = must_calloc(redoubt__directory_entry__get_packed_size(copy) + 1, 1);
        packed[i].len = redoubt__directory_entry__pack(copy, packed[i].data);
    }
    const bool are_alike = bytes_are_equal(&packed[0], &packed[1]);

    free(packed[0].data);
    free(packed[1].data);
    return are_alike;
}

/* The state of a walk through the stored entries and the staged rows of a whole transfer. */
struct comparison {
    struct staged *staged;
    size_t at, n_received;
    struct identity_losses losses;
};

/* Passes the staged rows before `name`, which have no stored entry. NULL passes all of them. */
static void pass_new_rows(struct comparison *comparison, const char *name) {
    for (; comparison->at < comparison->n_received; comparison->at++) {
        struct staged_row *row = &comparison->staged->rows[comparison->at];

        if (name != NULL && strcmp(row->name, name) >= 0) {
            return;
        }
        if (!is_deletion(row->entry)) {
            identity_losses_note_return(&comparison->losses, row->name);
        }
    }
}

static bool compare_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct comparison *comparison = arg;
    struct staged *staged = comparison->staged;

    pass_new_rows(comparison, name);
    if (comparison->at == comparison->n_received ||
        strcmp(staged->rows[comparison->at].name, name) != 0) {
        identity_losses_note_change(&comparison->losses, name, entry, true);
        staged_add(staged, name, NULL);
        return true;
    }
    struct staged_row *row = &staged->rows[comparison->at++];

    if (is_deletion(row->entry) || !entries_are_alike(entry, row->entry)) {
        identity_losses_note_change(&comparison->losses, name, entry, is_deletion(row->entry));
    } else {
        row->name[0] = '\0';
    }
    return true;
}

/* Turns a transfer of the whole directory into a list of changes. A stored entry that the transfer
 * lacks gets a deletion. A row that equals the stored entry gets an empty name, so that the commit
 * skips it. Rewriting such rows would invalidate the cached identities of all callers. */
static void reduce_to_differences(struct group_work *work, struct staged *staged,
                                  bool is_from_primary) {
    Redoubt__IdentityLog *log = work->log->identities;
    struct comparison comparison = {.staged = staged, .n_received = staged->n};

    identity_losses_begin(&comparison.losses, work->txn,
                          is_from_primary && log->has_lost_after ? log->lost_after : UINT64_MAX);
    CHECK(view_each_directory_entry(txn_view(work->txn), "", "", compare_entry, &comparison) == OK);
    pass_new_rows(&comparison, NULL);
    identity_losses_end(&comparison.losses, work->txn);
    log->has_lost_after = false;
}

/* Returns false if the root key has been replaced during the transfer, which must then begin again.
 */
static bool identities_commit(struct group_work *work, Redoubt__Directory *directory,
                              bool is_from_primary) {
    AUTO(staged_fini) struct staged staged = {.n = 0};
    const bool is_whole = work->log->identities->transfer->is_whole;
    Redoubt__DirectoryCopy copy = REDOUBT__DIRECTORY_COPY__INIT;

    take_staged(work, &staged);
    for (size_t i = 0; i < staged.n; i++) {
        if (!is_deletion(staged.rows[i].entry) &&
            !directory_secrets_may_come(work->txn, &staged.rows[i].entry, 1)) {
            return false;
        }
    }
    /* The rows of this region do not list what has come and gone at the sender, so no later
     * transfer may begin before this one. */
    if (is_whole) {
        reduce_to_differences(work, &staged, is_from_primary);
        identities_forget_marks(work);
        work->log->identities->has_agreed = false;
    }
    copy.puts = must_calloc(staged.n + 1, sizeof(Redoubt__DirectoryEntry *));
    copy.deletes = must_calloc(staged.n + 1, sizeof(char *));
    for (size_t i = 0; i < staged.n; i++) {
        if (is_deletion(staged.rows[i].entry)) {
            copy.deletes[copy.n_deletes++] = staged.rows[i].name;
        } else if (staged.rows[i].name[0] != '\0') {
            copy.puts[copy.n_puts++] = staged.rows[i].entry;
        }
    }
    directory_take_copied(work->txn, directory, &copy);
    free(copy.puts);
    free(copy.deletes);
    return true;
}

/* --- One part --- */

static bool part_is_valid(const Redoubt__IdentityPart *part) {
    return part != NULL && part->to != NULL &&
           text_is_at_most(part->to->after, LIMIT_DIRECTORY_NAME) &&
           directory_copied_are_valid(part->puts, part->n_puts, part->deletes, part->n_deletes);
}

/* A candidate can have several senders. It stays with one until that one is done or silent. */
static bool may_replace_transfer(const struct group_work *work, const Redoubt__GroupPeer *sender,
                                 const Redoubt__IdentityPart *part) {
    const Redoubt__IdentityTransfer *transfer = work->log->identities->transfer;
    const Redoubt__GroupPeer *other =
        transfer != NULL ? group_peer(work->log, transfer->sender) : NULL;

    return other == NULL || part->is_last || other->life != transfer->life ||
           (other == sender
                ? directory_places_are_equal(transfer->place, part->from)
                : group_has_waited(other->heard_ms, work->context->now_ms, LIMIT_GROUP_SILENCE_MS));
}

bool identities_admit_part(struct group_work *work, const Redoubt__GroupPeer *sender,
                           const Redoubt__IdentityPart *part) {
    const Redoubt__IdentityLog *log = work->log->identities;
    const Redoubt__IdentityMark *mark = identity_mark_at(log, UINT64_MAX);

    if (!part->is_first) {
        return log->transfer != NULL && strcmp(log->transfer->sender, sender->region) == 0 &&
               log->transfer->life == sender->life &&
               directory_places_are_equal(log->transfer->place, part->from);
    }
    if ((part->has_since && (mark == NULL || mark->stamp < part->since)) ||
        !may_replace_transfer(work, sender, part)) {
        return false;
    }
    identities_drop_transfer(work);
    return true;
}

bool identities_receive(struct group_work *work, const Redoubt__GroupPeer *sender,
                        const Redoubt__InboundItem *item) {
    const Redoubt__IdentityPart *part = item->identities;
    const bool is_from_primary = group_is_led_by(work->group, sender->region);

    if (!part_is_valid(part) || !directory_secrets_may_come(work->txn, part->puts, part->n_puts) ||
        (part->has_since && part->is_first && item->ballot != NULL) ||
        !identities_admit_part(work, sender, part)) {
        return false;
    }
    AUTO(directory_release)
    Redoubt__Directory *directory = state_directory(work->txn, work->context);

    if (part->is_first && part->is_last && part->has_since) {
        directory_take_copied(work->txn, directory,
                              &(Redoubt__DirectoryCopy){.puts = part->puts,
                                                        .n_puts = part->n_puts,
                                                        .deletes = part->deletes,
                                                        .n_deletes = part->n_deletes});
    } else {
        identities_stage(work, sender, part);
        if (!part->is_last || !identities_commit(work, directory, is_from_primary)) {
            return false;
        }
    }
    if (item->ballot == NULL) {
        identities_mark(work, item->generation, directory->revision);
    }
    directory_set_place(directory, is_from_primary ? part->to : NULL);
    txn_put_directory(work->txn, directory);
    return true;
}

#include "state/commands/identities/identity_losses.h"

#include "base/log.h"
#include "state/commands/apply.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "storage/directory.h"

#include <stdlib.h>
#include <string.h>

enum { LOST_CHANGES_MAX = 400 };

static int compare_names(const void *a, const void *b) {
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool add_deleted(void *arg, uint64_t revision, const char *name) {
    struct identity_losses *losses = arg;

    losses->deleted[losses->n_deleted++] = text_dup(name);
    return losses->n_deleted < LIMIT_DIRECTORY_DELETIONS;
}

void identity_losses_begin(struct identity_losses *losses, struct txn *txn, uint64_t after) {
    *losses = (struct identity_losses){
        .after = after, .deleted = must_calloc(LIMIT_DIRECTORY_DELETIONS, sizeof(char *))};
    CHECK(view_lost_changes(txn_view(txn), &losses->lost) == OK);
    if (losses->lost == NULL) {
        losses->lost = message_new(&redoubt__lost_changes__descriptor);
    }
    CHECK(view_each_directory_change(txn_view(txn), after, true, add_deleted, losses) == OK);
    qsort(losses->deleted, losses->n_deleted, sizeof(char *), compare_names);
}

static void add_loss(struct identity_losses *losses, const char *name, bool is_deletion,
                     bool is_creation) {
    Redoubt__LostChanges *lost = losses->lost;

    *(is_deletion ? &losses->n_deletions : &losses->n_writes) += 1;
    FIELD_SET(lost, count, lost->count + 1);
    FIELD_SET(lost, withdrawals, lost->withdrawals + (is_creation ? 0 : 1));
    if (losses->n_deletions + losses->n_writes <= LOST_CHANGES_MAX) {
        LOG_WARN(
            "directory.change_lost", F_STR("entry", name),
            F_STR("change", is_deletion ? "deleted" : "written"),
            F_STR(
                "detail",
                is_deletion
                    ? "the new home lacks this deletion, so the entry exists again. Delete it once "
                      "more"
                    : "the new home may lack this change. Check the entry, and repeat the change"));
    }
    if (lost->n_items < LOST_CHANGES_MAX) {
        Redoubt__LostChange *change = message_new(&redoubt__lost_change__descriptor);

        text_set(&change->name, name);
        FIELD_SET(change, is_deletion, is_deletion);
        FIELD_SET(change, is_creation, is_creation);
        lost->items = must_realloc(lost->items, lost->n_items + 1, sizeof(Redoubt__LostChange *));
        lost->items[lost->n_items++] = change;
    }
}

void identity_losses_note_change(struct identity_losses *losses, const char *name,
                                 const Redoubt__DirectoryEntry *entry, bool is_removed) {
    if (entry->revision > losses->after) {
        add_loss(losses, name, false, is_removed);
    }
}

void identity_losses_note_return(struct identity_losses *losses, const char *name) {
    if (bsearch(&name, losses->deleted, losses->n_deleted, sizeof(char *), compare_names) != NULL) {
        add_loss(losses, name, true, false);
    }
}

void identity_losses_end(struct identity_losses *losses, struct txn *txn) {
    if (losses->n_deletions + losses->n_writes > 0) {
        AUTO(directory_release) Redoubt__Directory *head = NULL;

        CHECK(view_directory(txn_view(txn), &head) == OK && head != NULL);
        LOG_WARN("directory.changes_lost", F_STR("home", head->home),
                 F_U64("deleted", losses->n_deletions), F_U64("written", losses->n_writes),
                 F_STR("detail", "the home has moved without this region's last changes of "
                                 "identities. To list them: redoubt region lost-identities"));
        txn_put_lost_changes(txn, losses->lost);
    }
    lost_changes_release(&losses->lost);
    texts_free(&losses->deleted, &losses->n_deleted);
}

static bool note_own_write(void *arg, uint64_t revision, const char *name) {
    if (!directory_kind_is_internal(directory_kind_of(name))) {
        add_loss(arg, name, false, false);
    }
    return true;
}

void identity_losses_note_incarnation(struct txn *txn, const struct apply_context *context) {
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    struct identity_losses losses;

    CHECK(view_directory(txn_view(txn), &head) == OK);
    if (head == NULL || head->is_grouped || strcmp(head->home, context->region) != 0 ||
        context->level < LEVEL_OF_IDENTITY_GROUP) {
        return;
    }
    identity_losses_begin(&losses, txn, context->revisions);
    CHECK(view_each_directory_change(txn_view(txn), losses.after, false, note_own_write, &losses) ==
          OK);
    for (size_t i = 0; i < losses.n_deleted; i++) {
        if (directory_kind_of(losses.deleted[i]) != DIRECTORY_SESSION_KEY) {
            add_loss(&losses, losses.deleted[i], true, false);
        }
    }
    identity_losses_end(&losses, txn);
}

/* Clears the list of lost changes. The command is refused if the list has changed since `seen` was
 * read, so that no loss is cleared unseen. */
void lost_changes_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__LostChanges *seen, Redoubt__Result *result) {
    AUTO(lost_changes_release) Redoubt__LostChanges *lost = NULL;

    CHECK(view_lost_changes(txn_view(txn), &lost) == OK);
    if (!seen->has_count) {
        refuse_malformed(result);
    } else if (lost != NULL && lost->count != seen->count) {
        refuse_default(result, ERR_OUTDATED);
    } else {
        txn_put_lost_changes(txn, NULL);
    }
}

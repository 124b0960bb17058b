/* Declarations that the files behind undo_plan.h share. They compare the backup's state with the
 * present one name by name, and a *slot* holds everything that is known about one name. */
#ifndef API_RESTORE_UNDO_UNDO_SLOTS_H
#define API_RESTORE_UNDO_UNDO_SLOTS_H

#include "api/iam/iam_directory.h"
#include "api/restore/undo/undo_plan.h"
#include "state/commands/state.h"

/* One name, with its item in the backup and in the present state. Either item may be NULL. */
struct undo_slot {
    char *name;
    unsigned kind;
    Redoubt__RestoreItem *then;
    Redoubt__RestoreItem *now; /* includes the changes that are planned so far */
    const char *group;
    enum undo_match match;
    /* A user or a group that has been renamed links two slots: `holder` has the identity of `then`
     * now, and `original` had the identity of `now` at the restored time. */
    struct undo_slot *holder, *original;
    bool is_done;    /* the plan already says what happens to this name */
    bool is_stuck;   /* the item was kept or refused, so nothing that needs it can return */
    bool is_kept;    /* it is stuck because an administrator withdrew it on purpose */
    bool is_revived; /* the plan restores this key, or one of its aliases */
    bool is_dirty;   /* the next batch of changes must write this item */
    bool is_new;     /* the item is created by the next batch, so it needs its secret */
    bool was_there;  /* the server has an item with the digest `expected` before the next batch */
    uint8_t expected[DIGEST_SIZE];
};

/* These functions return NULL if neither state has the name. */
struct undo_slot *slot_find(const struct undo_plan *plan, const char *fmt, ...) PRINTF_LIKE(2, 3);
struct undo_slot *slot_of_entry(const struct undo_plan *plan, enum directory_kind kind,
                                const char *account, const char *name);

/* Returns true if the slot is selected, and the plan does not cover it yet. */
bool slot_is_due(const struct undo_slot *slot);
/* Call this before every change of slot->now, so that the next batch includes the change. */
void slot_touch(struct undo_plan *plan, struct undo_slot *slot);
/* Sets slot->now, and takes ownership of `item`. NULL stands for a deletion. */
void slot_replace(struct undo_plan *plan, struct undo_slot *slot, Redoubt__RestoreItem *item);
/* Ends the batch if it is large. Call this only when the planned state is consistent. */
void slots_may_flush(struct undo_plan *plan);
bool items_are_equal(const Redoubt__RestoreItem *a, const Redoubt__RestoreItem *b);

/* Items of every kind have these properties. */
struct item_facts {
    const char *account;
    const char *label; /* the name that a person types */
    char **id;         /* NULL unless other items refer to this item by a unique id */
    int64_t created_ms;
    struct item_place place; /* holds the texts of a key, an alias or a grant */
};
/* The pointers in *ret point into `item`. */
void item_facts_read(const Redoubt__RestoreItem *item, struct item_facts *ret);

/* Appends a row for the slot to the plan, and returns the row, which is borrowed. */
json_t *slot_report(struct undo_plan *plan, const struct undo_slot *slot, const char *outcome);
/* Reports the slot as kept or refused, with the reason. Returns false. */
bool slot_leave(struct undo_plan *plan, struct undo_slot *slot, const char *outcome,
                const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Plans to restore the backup's item, unless the plan already covers the slot. */
void slot_restore(struct undo_plan *plan, struct undo_slot *slot);
/* Restores `needed` for the sake of `slot`, even if it is not selected. If that fails, the function
 * refuses `slot` and returns false. `needed` may be NULL. */
bool slot_pull(struct undo_plan *plan, struct undo_slot *slot, struct undo_slot *needed);

/* --- undo_identities.c --- */

/* Returns the slot whose selection includes this slot, or NULL. */
struct undo_slot *identity_parent(const struct undo_plan *plan, const struct undo_slot *slot);
/* Returns true if the slot has the entry of the backup, rather than none or a namesake. */
bool identity_is_original(const struct undo_slot *slot);
/* Returns true if the slot has a namesake that the operator wants removed. */
bool identity_gives_way(const struct undo_plan *plan, const struct undo_slot *slot);
/* Returns false, and reports the slot as kept, if its rights were withdrawn on purpose. */
bool identity_may_return(struct undo_plan *plan, struct undo_slot *slot);
void identity_restore(struct undo_plan *plan, struct undo_slot *slot);
void identity_remove(struct undo_plan *plan, struct undo_slot *slot);

/* --- undo_names.c --- */

/* Sets `holder` and `original` in all slots. */
void names_link(struct undo_plan *plan);
/* Gives the selected users and groups their former names, before anything else is planned. */
void names_restore(struct undo_plan *plan);

/* --- undo_references.c --- */

/* Returns NULL for an entry that has no permissions. `entry` may be NULL. */
const Redoubt__Permissions *entry_permissions(const Redoubt__DirectoryEntry *entry);
/* Returns the slot of a managed policy, or NULL for a policy of AWS. */
struct undo_slot *slot_of_policy(const struct undo_plan *plan, const char *arn);
/* Returns the slot of the group with this id in the planned state, or else in the backup. */
struct undo_slot *slot_of_group(const struct undo_plan *plan, const char *id);
/* Returns the slot of the user or account that an access key names. */
struct undo_slot *slot_of_owner(const struct undo_plan *plan, const Redoubt__AccessKey *key);
/* Returns the slot of an access key's owner, or of a CRL's trust anchor. Returns NULL otherwise. */
struct undo_slot *slot_of_parent(const struct undo_plan *plan,
                                 const Redoubt__DirectoryEntry *entry);
static inline bool list_has(char *const *texts, size_t n, const char *text) {
    return iam_text_index(texts, n, text) < n;
}
/* Adds a copy of `text` to the list if `by` is positive, and otherwise removes the text. */
void list_change(char ***texts, size_t *n, const char *text, int by);
/* Gives `entry` the counts and lists that other entries maintain in `present`, which may be NULL.
 */
void entry_keep_references(Redoubt__DirectoryEntry *entry, const Redoubt__DirectoryEntry *present);
/* Works like slot_replace, and also updates the entries that count or list the entry. */
void entry_replace(struct undo_plan *plan, struct undo_slot *slot, Redoubt__RestoreItem *item);

/* --- undo_keys.c --- */

struct undo_slot *key_parent(const struct undo_plan *plan, const struct undo_slot *slot);
void key_item_restore(struct undo_plan *plan, struct undo_slot *slot);
void key_item_remove(struct undo_plan *plan, struct undo_slot *slot);

/* --- undo_details.c --- */

/* Adds to the row what replacing `now` by `next` gives and takes. `now` may be NULL. */
void describe_change(const struct undo_plan *plan, json_t *row, const Redoubt__RestoreItem *next,
                     const Redoubt__RestoreItem *now);

#endif

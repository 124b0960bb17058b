/* Plans the changes that bring identities, machines, settings and KMS keys back to their state in a
 * backup. The plan has a row for each difference, and batches of changes for the server. Secrets
 * return through restore_run.h, so a plan gets only those that the backup lacks.
 *
 * The planner applies each change to its own copy of the present state. It therefore meets every
 * obstacle that the server would meet, and the state is consistent after each batch. An undo that
 * was interrupted is finished by a new plan.
 *
 * A plan holds both states in memory, without secrets. It does no I/O, aborts if memory runs out,
 * and belongs to one thread of a command. */
#ifndef API_RESTORE_UNDO_UNDO_PLAN_H
#define API_RESTORE_UNDO_UNDO_PLAN_H

#include "api/restore/undo/undo_choice.h"

#include <jansson.h>

/* The members of a row are "kind", "account", "name", "outcome" and "details", which is a list of
 * texts. Only the first three outcomes change something. */
#define UNDO_RECREATED "recreated"
#define UNDO_CHANGED   "changed"
#define UNDO_REMOVED   "removed"
#define UNDO_KEPT      "kept" /* restoring it could give a withdrawn right back */
#define UNDO_NEW       "new"  /* the item did not exist at the restored time, and stays */
#define UNDO_REFUSED   "refused"

/* Returns an owned row without details. `account` may be NULL. */
json_t *undo_row_new(unsigned kind, const char *account, const char *name, const char *outcome);
void undo_row_add(json_t *row, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Returns the row of an item that did not exist at the restored time, and stays. */
json_t *undo_row_of_newcomer(unsigned kind, const char *account, const char *name,
                             int64_t created_ms, int64_t moment_ms);
bool undo_row_changes(const json_t *row);

struct undo_batch {
    bool is_for_home;  /* the batch has entries of the directory */
    const char *group; /* borrowed: the failover group that owns the keys, or NULL */
    Redoubt__RestoreItems *items;
};

struct undo_plan {
    /* The caller sets these borrowed members, and zeroes the rest. */
    const struct undo_choice *choice;
    const char *region; /* the region of the backup */
    int64_t moment_ms;
    /* A deleted access key without a record of its deletion may have been deactivated first. */
    bool doubts_unrecorded_keys;

    /* undo_plan_make fills in these members. The plan owns them. */
    json_t *rows;
    struct undo_batch *batches;
    size_t n_batches;

    struct undo_slot *slots; /* sorted by name once the plan is made */
    size_t n_slots, room;
    struct undo_slot **dirty; /* the slots that the next batches have */
    size_t n_dirty, dirty_bytes;
};

/* Copies an item of the backup or of the present state. `group` is the name of the group that owns
 * the item now, or NULL, and must outlive the plan. */
void undo_plan_add(struct undo_plan *plan, bool is_present, const Redoubt__RestoreItem *item,
                   const char *group);
void undo_plan_make(struct undo_plan *plan);
/* Returns true if the plan restores the key of this item name or one of its aliases, and the key is
 * enabled afterwards. */
bool undo_plan_revives_key(const struct undo_plan *plan, const char *name);
void undo_plan_fini(struct undo_plan *plan);

#endif

/* Remembers which secrets the latest log entries have changed, for the change feed.
 *
 * The rows are local to the node, and are written together with the state (FORMAT.md, "The index").
 * Every log entry has a row, so a reader always notices a hole. Holes are harmless: they appear
 * when rows are reused, when the index is rebuilt, and when an earlier release has run on the
 * store. Any thread may read. */
#ifndef STORAGE_RECENT_CHANGES_H
#define STORAGE_RECENT_CHANGES_H

#include "storage/view.h"

struct txn;

enum {
    RECENT_ENTRIES = 64 * 1024,     /* the number of log entries that are remembered */
    RECENT_ROW_BYTES = 1024 * 1024, /* a log entry with more changes leaves a hole */
};

/* These numbers are stored. */
enum recent_kind {
    RECENT_VALUE = 1,     /* the secret was created or restored, or has another current value */
    RECENT_METADATA = 2,  /* something else has changed, apart from the dates of access */
    RECENT_SCHEDULED = 3, /* the secret was scheduled for deletion */
    RECENT_REMOVED = 4,
};

/* The members are borrowed until the callback returns. */
struct recent_change {
    uint64_t index; /* the index of the log entry */
    enum recent_kind kind;
    const char *account, *name, *suffix;
    uint64_t group_stamp;   /* the secret's stamp after the change; 0 outside failover groups */
    const uint8_t *removed; /* see recent_change_removed */
    size_t removed_len;
};

/* For a change of the kind RECENT_REMOVED, returns the secret's last name, ARN suffix, KMS key,
 * tags and policy. The feed needs them to decide who may learn of the removal. The caller owns
 * *ret. */
MUSTCHECK enum errc recent_change_removed(const struct recent_change *change,
                                          Redoubt__Secret **ret);

struct recent_walk {
    uint64_t position; /* the last log entry that has been read */
    size_t effort;     /* falls by one for each entry and change; the callback may lower it too */
    /* The row of `position` itself must exist too. A restored store has no rows, so it then accepts
     * no position, not even the one to which it was restored. */
    bool needs_anchor;
    bool is_complete; /* `position` is the view's applied index */
    bool is_lost;     /* the changes after `position` are unknown */
};

/* Visits the changes after walk->position in order. The walk ends between two entries when the
 * effort is spent. If the callback returns false, the walk ends at once, and the position stays
 * before the change's entry. */
MUSTCHECK enum errc view_each_recent(const struct view *view, struct recent_walk *walk,
                                     bool (*each)(void *arg, const struct recent_change *change),
                                     void *arg);

/* Returns the kind of the changes that a failover group's secret has had after the stamp `since`.
 * If the record does not tell, they count as a change of the value. */
enum recent_kind recent_kind_since(const Redoubt__Secret *secret, uint64_t since);

/* --- For the Raft thread --- */

/* Updates what recent_kind_since needs, after the primary has given the secret a new stamp. */
void recent_mark_value(Redoubt__Secret *secret);

/* Notes a change before it is made. `secret` replaces the stored record of its name. */
void recent_note_put(struct txn *txn, const char *account, const Redoubt__Secret *secret);
void recent_note_removal(struct txn *txn, const char *account, const Redoubt__Secret *secret);
/* Writes the row of a log entry, with the changes that were noted since the previous row or commit.
 * Returns true if there were any. */
bool recent_end_entry(struct txn *txn, uint64_t index);

#endif

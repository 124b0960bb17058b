/* The result of restoring a whole region, and a summary of the later changes that were left out. */
#ifndef BACKUP_RESTORED_H
#define BACKUP_RESTORED_H

#include "backup/detour.h"
#include "backup/later_guards.h"
#include "backup/since.h"

struct restored {
    int64_t at_ms; /* the requested time, or REBUILD_LATEST */
    struct rebuilt rebuilt;
    struct detour detour;
    /* restored_review fills in the following members. */
    struct since since;              /* owned: later changes that the restore undoes */
    char since_why[ERR_MESSAGE_MAX]; /* why `since` is incomplete, or "" */
    uint64_t highest_term;           /* the highest Raft term in the target */
    int64_t last_ms;                 /* the time of the last change in the target */
    int64_t gap_ms; /* if the log has a gap at `at_ms`, the next restorable time; otherwise 0 */
};

/* Compares the rebuilt state with the rest of the target. The state's engine must be open. */
MUSTCHECK enum errc restored_review(struct restored *restored, struct repository *repository,
                                    struct err *err);
/* Fills in only `since` and `since_why`. Sign-outs that have expired by `now_ms` are left out. */
MUSTCHECK enum errc restored_read_since(struct restored *restored, struct repository *repository,
                                        int64_t now_ms, struct err *err);
/* Finds the secrets whose guards changed after the restored state. *ret must be zeroed first. */
MUSTCHECK enum errc restored_read_guards(const struct restored *restored,
                                         struct repository *repository, struct later_guards *ret,
                                         struct err *err);

#endif

/* A survey is one read-only pass over a target. It reads every manifest, lists all objects that the
 * backups need, and reads a bounded number of these objects. The results go into an inventory,
 * which coverage.h evaluates. A survey blocks. Use from one thread at a time. */
#ifndef BACKUP_SURVEY_H
#define BACKUP_SURVEY_H

#include "backup/inventory.h"
#include "backup/manifest.h"
#include "backup/recovery.h"

#include <stdatomic.h>

struct read_budget {
    uint64_t objects, bytes; /* reading stops when either is used up */
};

struct survey_options {
    struct repository *repository; /* all pointers are borrowed */
    struct inventory *inventory;
    int64_t now_ms;
    uint64_t keep_ms; /* the retention window, to tell expired backups from lost backups */
    /* The budget for objects that must be read: objects that were never read or last read before
     * `stale_ms`, and segments that may have grown. The newest objects are read first. */
    struct read_budget required;
    int64_t stale_ms;
    /* The budget for reading other objects again, to find damage since their last reading. */
    struct read_budget scrub;
    bool has_recovery_key; /* the sealed root keys are checked too */
    bool awaits_key;       /* the newest backup's sealed root key may not be written yet */
    const struct recovery_written *written; /* the expected sealed root keys; may be NULL */
    /* If not NULL, a series to which the caller has sent all entries up to `sent`. */
    const char *series;
    uint64_t sent;
    const char *current;             /* the backup to treat as newest; NULL: the last listed */
    const atomic_bool *is_cancelled; /* may be NULL */
};

struct surveyed_backup {
    Redoubt__Backup *manifest; /* owned; NULL if the manifest is unreadable */
    /* the result of reading the manifest; `why` holds the error message and is owned */
    enum errc code;
    char *why;
    char keys[INVENTORY_NAME]; /* name prefix of the backup's sealed root keys, or "" */
};

struct survey {
    struct name_list names;
    struct surveyed_backup *backups; /* owned; one for each name */
    size_t current;                  /* position of the backup `options->current` */
    uint64_t listings;               /* estimated number of list requests */
    uint64_t objects, read;          /* objects that were listed, and objects that were read */
    uint64_t backlog;                /* objects that must be read, but exceeded the budget */
    uint64_t unread;                 /* listed objects whose content is not known */
    uint64_t segments;               /* segments that a restore of the latest state reads */
    /* the earliest `read_ms` among the intact objects that this survey did not read, or 0 */
    int64_t oldest_read_ms;
};

/* Call survey_fini on *ret, even after an error. A missing or damaged object is not an error. */
MUSTCHECK enum errc survey_run(const struct survey_options *options, struct survey *ret,
                               struct err *err);
void survey_fini(struct survey *survey);
/* Sets *ret to whether the target's oldest backup differs from the oldest one in `survey`. If it
 * does, retention may have deleted the objects that the survey found missing, or the whole target
 * may be gone. */
MUSTCHECK enum errc survey_is_outdated(struct repository *repository, const struct survey *survey,
                                       bool *ret, struct err *err);

/* Returns "" if the backup has no log or its manifest is unreadable. */
const char *surveyed_series(const struct surveyed_backup *backup);

#endif

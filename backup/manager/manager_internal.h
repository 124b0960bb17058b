/* Declarations that the files of the backup manager share. */
#ifndef BACKUP_MANAGER_INTERNAL_H
#define BACKUP_MANAGER_INTERNAL_H

#include "backup/archive.h"
#include "backup/inventory.h"
#include "backup/manager/backup_manager.h"
#include "backup/recovery.h"
#include "backup/series.h"
#include "base/ticker.h"

/* Only the log thread uses this struct. Times are monotonic. */
struct manager_log {
    struct repository *repository; /* NULL on a follower and after a failure */
    struct archive *archive;
    struct recovery recovery;
    /* After a failure, the root keys are not written again before this time. */
    uint64_t recovery_ms;
    bool leads;
    uint64_t pause_ms; /* the pause after the last failure, or 0 */
    uint64_t look_ms;  /* when a follower next polls the target for the leader's progress */
    uint64_t try_ms;   /* when a follower next tries to write to the target */
    /* When this node last saw the log in the target, or failing that, when it became the leader. */
    uint64_t known_ms;
};

/* Only the backup thread uses this struct. Times are monotonic. */
struct manager_checks {
    struct inventory inventory;
    uint64_t next_ms;  /* when the next check is due */
    uint64_t pause_ms; /* the pause after the last failure */
    uint64_t saved_ms;
    bool is_unsaved;
    /* a date by the region's clock (not monotonic); objects last read before it are read again */
    int64_t stale_ms;
    bool has_hole; /* the newest backup or its log is missing an object, or has a damaged one */
    uint64_t heal_ms, heal_pause_ms; /* no repair is repeated before `heal_ms` */
};

/* Only the backup thread uses this struct. Times are monotonic. */
struct manager_backups {
    struct repository *repository;
    uint64_t pause_ms;          /* the pause after the last failure */
    uint64_t next_ms;           /* the earliest time for the next attempt */
    uint64_t looked_ms;         /* when the backups were last listed; 0 forces a listing */
    char newest[NUMBERED_NAME]; /* "" if the target has no backup */
    int64_t horizon_ms;         /* retention keeps all backups taken from this date on */
    /* A foreign backup is one that another copy of the region wrote to the same target. */
    char stranger[NUMBERED_NAME]; /* the last foreign backup that was seen */
    uint64_t strange_ms;          /* since when the newest backup has been foreign, or 0 */
    /* the newest backup has been foreign for at least LIMIT_BACKUP_LOOK_MS */
    bool is_shared;
    /* These members describe the newest backup. */
    char series[NUMBERED_NAME]; /* "" if the backup has no log */
    uint64_t bytes;
    uint8_t root[KEYRING_ROOT_ID]; /* the root key that encrypts the backup */
    uint64_t segments;             /* log segments after the backup, at the last check */
    bool is_bad;                   /* the backup is damaged, so the next backup must be full */
    struct manager_checks checks;
    /* Verification. */
    bool is_proof_known; /* `status.proven` and `status.proven_ms` were loaded from the target */
    uint64_t proof_pause_ms, proof_next_ms;
};

struct manager_job {
    struct backup_job job;
    uint64_t number;   /* jobs run in the order of their numbers */
    uint64_t began_ms; /* monotonic */
};

/* The comparison of a point in time with the present (backup_manager_changes). */
struct manager_changes {
    enum { CHANGES_IDLE, CHANGES_RUNNING, CHANGES_DONE } state;
    int64_t at_ms;
    uint64_t done_ms; /* monotonic */
    struct secret output;
    struct err err;
};

struct backup_manager {
    struct backup_manager_options options;
    struct ticker log_ticker, backups_ticker, changes_ticker;
    struct manager_log log;
    struct manager_backups backups;
    bool is_shown;              /* the metrics collector is registered */
    atomic_bool is_interrupted; /* cancels the running verification */
    atomic_uint_fast64_t rows;  /* rows that the running job has scanned */
    pthread_mutex_t lock;
    /* The lock protects the remaining members. */
    bool is_stopping;
    bool is_broken; /* the target has lost data, so a new log series must begin */
    uint64_t quiet; /* up to this index, the target lacks only heartbeats that no backup needs */
    /* The log must reach the index of each backup, so no heartbeat waits during and after one. */
    enum { LOG_MAY_WAIT, LOG_BACKUP_RUNS, LOG_BACKUP_ENDED } haste;
    uint64_t safe_ms; /* monotonic; writes applied before this time can be restored; 0: unknown */
    char base[NUMBERED_NAME]; /* the newest backup's series, which a restore would replay */
    struct recovery keys;     /* a copy of `log.recovery` for the checks */
    bool has_bad_keys;        /* tells the log thread to write the sealed root keys again */
    struct backup_status status;
    struct manager_job jobs[LIMIT_BACKUP_JOBS];
    struct manager_changes changes;
    uint64_t last_job; /* the number of the newest job */
};

void manager_lock(struct backup_manager *manager);
void manager_unlock(struct backup_manager *manager);
void manager_note(char out[BACKUP_ERROR], const struct err *err);
/* Opens a repository at `target`. Stopping `ticker` cancels the repository's operations. */
MUSTCHECK enum errc manager_open(struct backup_manager *manager, const char *target,
                                 struct ticker *ticker, struct repository **ret, struct err *err);
/* Exponential backoff: doubles *pause_ms within the two bounds, and returns the new value. */
uint64_t manager_pause(uint64_t *pause_ms, uint64_t first_ms, uint64_t most_ms);
enum { TARGET_PAUSE_MS = 500 }; /* the first pause after the target has failed */
/* Queues a job and returns its id, or 0 if the queue is full. The caller holds the lock. */
uint64_t manager_add_job(struct backup_manager *manager, const char *target);

/* Returns the current date by the region's clock. */
int64_t manager_date_now(const struct backup_manager *manager);
/* Returns whether a periodic task that last ran at `last_ms` is due. The task is also due if
 * `last_ms` is well in the future, which means that a clock was wrong. */
bool manager_is_due(const struct backup_manager *manager, int64_t last_ms, uint64_t interval_ms);
/* Runs the oldest queued job. Returns false if the queue is empty. */
MUSTCHECK bool manager_run_job(struct backup_manager *manager, struct backup_job *ret);
/* Sets `manager->base` to the newest backup's series, or to "" if that backup cannot be restored.
 * Call on the backup thread, with the lock held. */
void manager_note_base(struct backup_manager *manager);
/* Checks the target if a check is due. A failure shows in the status, but delays no backup. */
void manager_check(struct backup_manager *manager);
/* Copies `log.recovery` to `keys`, for the backup thread. If that thread has set `has_bad_keys`,
 * first schedules a rewrite of the sealed root keys. Call on the log thread. */
void manager_share_keys(struct backup_manager *manager);
/* Verifies the newest backup if a verification is due. */
void manager_prove(struct backup_manager *manager);
/* Cancels the running verification if the disk is nearly full or the node is sealed. Any thread may
 * call this function. */
void manager_watch_proof(struct backup_manager *manager);
/* Removes the scratch store that a killed verification left, which may be as large as the state. */
MUSTCHECK enum errc manager_remove_proof(const struct backup_manager *manager, struct err *err);

/* Each function runs one iteration of its thread. */
ticker_fn manager_send_log, manager_keep_backups;
void manager_forget_log(struct backup_manager *manager);

#endif

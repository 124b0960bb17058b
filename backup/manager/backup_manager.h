/* Runs a server's backup work on two threads. On the leader, the log thread sends committed entries
 * to the target (archive.h). The backup thread takes the backups that are due, deletes expired
 * backups, verifies the newest backup, and checks and repairs the target. A follower only retains
 * the log entries that it would have to send if it became the leader. Any node takes a backup that
 * an administrator requests. No client request waits for these threads.
 *
 * Any thread may call these functions, except backup_manager_new, backup_manager_join and
 * backup_manager_free. */
#ifndef BACKUP_MANAGER_H
#define BACKUP_MANAGER_H

#include "backup/take.h"
#include "cluster/raft/node.h"
#include "cluster/root_key/root_key_manager.h"
#include "crypto/keyring.h"

struct backup_manager;

struct backup_manager_options {
    const char *region; /* all pointers are borrowed for the manager's lifetime */
    struct engine *engine;
    struct node *node;
    const struct region_clock *clock; /* NULL: use the wall clock of the `world` member */
    struct keyring *keyring;
    const struct world *world;
    const char *data;                   /* a local folder for verification */
    uint64_t disk_reserve;              /* bytes that must stay free in `data` */
    const char *target;                 /* NULL: backups are taken only on request */
    const char *credentials;            /* path of the S3 credentials; NULL: use the environment */
    bool is_keys_only;                  /* a stored setting names `credentials` */
    bool uses_worker;                   /* access a folder target through a child process */
    struct root_key_manager *root_keys; /* seals the root keys to `recovery_key` */
    const char *recovery_key;           /* path of the public key, or NULL */
    /* the executable that is started to verify a backup; NULL: verify in this process */
    const char *program;
    uint64_t interval_ms;
    uint64_t keep_ms;
    uint64_t log_interval_ms;
    uint64_t check_interval_ms;
    uint64_t verify_interval_ms; /* 0 disables verification */
    /* Nothing goes to `target` while this optional callback returns true. */
    bool (*is_held_cb)(const void *arg);
    const void *is_held_arg;
};

/* The caller owns *ret. Returns ERR_INVALID_PARAMETER for an invalid target or credentials. */
MUSTCHECK enum errc backup_manager_new(const struct backup_manager_options *options,
                                       struct backup_manager **ret, struct err *err);
void backup_manager_start(struct backup_manager *manager);
/* Cancels the running work without waiting. Accepts NULL. */
void backup_manager_stop(struct backup_manager *manager);
/* Stops the threads and waits for them. The functions below may still be called until
 * backup_manager_free. Accepts NULL. */
void backup_manager_join(struct backup_manager *manager);
/* Call after backup_manager_join. Accepts NULL. */
void backup_manager_free(struct backup_manager *manager);

enum { BACKUP_ERROR = 512 };

/* A job is one backup that is queued, running or finished. */
struct backup_job {
    uint64_t id; /* 0: no job */
    char target[LIMIT_BACKUP_TARGET];
    int64_t begun_ms; /* wall clock; 0 while the job is queued */
    uint64_t took_ms;
    uint64_t rows; /* rows scanned so far */
    bool is_done;
    enum errc code; /* the result, once `is_done` is set */
    char error[BACKUP_ERROR];
    struct taken taken; /* valid if `code` is OK */
};

/* Queues a backup to `target`, or to the region's target if that is NULL. Pass *ret_id to
 * backup_manager_job. Returns ERR_INVALID_PARAMETER if the target is missing or invalid, and
 * ERR_BUSY if the queue is full. */
MUSTCHECK enum errc backup_manager_create(struct backup_manager *manager, const char *target,
                                          uint64_t *ret_id, struct err *err);
/* Returns false if the job is unknown or has been forgotten. */
MUSTCHECK bool backup_manager_job(struct backup_manager *manager, uint64_t id,
                                  struct backup_job *ret);

/* The hidden subcommand that compares a point in time with the running region. It prints at most
 * CHANGES_OUTPUT_MAX bytes: a JSON object, or else the message of an error. */
#define CHANGES_CHILD  "changes-child"
#define CHANGES_FOLDER "changes"
enum { CHANGES_OUTPUT_MAX = 1024 * 1024 };

/* Starts that comparison unless it is running, and does not wait. If it has finished, the function
 * appends its JSON to `out` and forgets it. Returns ERR_BUSY while another time is compared. */
MUSTCHECK enum errc backup_manager_changes(struct backup_manager *manager, int64_t at_ms,
                                           struct buf *out, struct err *err);

struct backup_status {
    char target[LIMIT_BACKUP_TARGET]; /* "" if the region has no target */
    bool leads;                       /* if this node is not the leader, the rest may be stale */
    bool is_unusable;                 /* this follower cannot write to the target */
    /* The log. */
    char series[NUMBERED_NAME];
    uint64_t sent;                /* index of the last entry in the target */
    uint64_t entries;             /* applied entries that are not in the target yet */
    uint64_t lag_ms;              /* writes at least this old are restorable; UINT64_MAX: unknown */
    char log_error[BACKUP_ERROR]; /* "" if the last send succeeded */
    char recovery_error[BACKUP_ERROR]; /* why the root keys are not in the target */
    /* Backups. */
    bool is_known;    /* this node has listed the target since it became the leader */
    uint64_t backups; /* number of backups in the target */
    char newest[NUMBERED_NAME];
    int64_t newest_ms, oldest_ms; /* 0 if the target has no backup */
    char error[BACKUP_ERROR];
    struct backup_job running;
    /* Checks of the target. */
    int64_t checked_ms;  /* when this leader last completed a check, or 0 */
    uint64_t unread;     /* objects that are still to be read */
    uint64_t locked;     /* backups that need a root key which this node lacks */
    int64_t complete_ms; /* every point in time since then can be restored; 0: unknown */
    char check_error[BACKUP_ERROR];
    uint64_t faults;          /* gaps in the log, and other objects that are missing or damaged */
    char fault[BACKUP_ERROR]; /* describes the newest fault */
    int64_t fault_ms;         /* when a new fault was last found; 0: never */
    bool is_unrepaired;       /* a fault affects the latest state or its recovery key */
    /* `is_unrepaired` is set, or `fault_ms` is less than LIMIT_BACKUP_ALARM_MS ago */
    bool is_damaged;
    /* Verification. */
    bool is_proving;
    char proven[NUMBERED_NAME]; /* the backup that was last verified */
    int64_t proven_ms;          /* when that was, or 0 */
    char proof_error[BACKUP_ERROR];
};
void backup_manager_status(struct backup_manager *manager, struct backup_status *ret);

#endif

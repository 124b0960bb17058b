/* The state of backups, as the administrative API and the telemetry listener report it. Any thread
 * may call the functions. */
#ifndef API_STATUS_BACKUP_REPORT_H
#define API_STATUS_BACKUP_REPORT_H

#include "backup/manager/backup_manager.h"
#include "model/json_struct.h"

extern const struct json_struct backup_status_json;
extern const struct json_struct backup_job_json;

/* A summary of struct backup_status. Only the leader of a region with a backup target has one. */
struct backup_brief {
    bool is_there;                /* if false, the other members are not set */
    uint64_t lag_ms;              /* writes older than this are backed up; UINT64_MAX if unknown */
    int64_t newest_ms;            /* when the newest backup was taken; 0 if no backup is known */
    int64_t proven_ms;            /* when the last test restore succeeded; 0 if never */
    bool is_failing;              /* struct backup_status has at least one error */
    bool lacks_only_recovery_key; /* its only error is that of the recovery key */
    bool is_unchecked;            /* this leader has not completed a check of the target yet */
    /* These are the members of struct backup_status with the same names. */
    bool is_damaged, is_unrepaired;
    uint64_t faults, locked;
};
extern const struct json_struct backup_brief_json;
/* If `manager` is NULL or this node is not the leader, ret->is_there is false. */
void backup_brief_read(struct backup_manager *manager, struct backup_brief *ret);

/* The response to a request that starts a backup. */
struct backup_begun {
    uint64_t backup; /* the id of the job */
    uint64_t node;   /* the node that runs the job */
};
extern const struct json_struct backup_begun_json;

#endif

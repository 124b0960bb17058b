/* How it stands with backups, as the administrator's listener and that of the metrics tell it. Any
 * thread. */
#ifndef API_STATUS_BACKUP_REPORT_H
#define API_STATUS_BACKUP_REPORT_H

#include "backup/manager/backup_manager.h"
#include "model/json_struct.h"

extern const struct json_struct backup_status_json; /* struct backup_status */
extern const struct json_struct backup_job_json;    /* struct backup_job */

/* The same in short, at the leader of a region that has a target. */
struct backup_brief {
    bool is_there;     /* else nothing else is */
    uint64_t lag_ms;   /* writes that are older are in the target; UINT64_MAX: not known */
    int64_t newest_ms; /* when the newest backup was made; 0: there is none, as far as is known */
    int64_t proven_ms; /* when a backup was last restored for a proof; 0: never */
    bool is_failing;   /* redoubt backup status says why */
    bool is_unchecked; /* this leader has not completed a check of the target yet */
    /* These are the members of struct backup_status with the same names. */
    bool is_damaged, is_unrepaired;
    uint64_t faults, locked;
};
extern const struct json_struct backup_brief_json;
/* `manager` may be NULL. */
void backup_brief_read(struct backup_manager *manager, struct backup_brief *ret);

/* A backup that has been asked for. */
struct backup_begun {
    uint64_t backup; /* id of the job, */
    uint64_t node;   /* at this node */
};
extern const struct json_struct backup_begun_json;

#endif

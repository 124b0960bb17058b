/* Rows of the administrator's listener about backups (backup/manager/backup_manager.h).
 *
 *   GET  /v1/backup/status              how the leader sees it (this node, if there is none)
 *   POST /v1/backup/create {"target"}   begins a backup; without a target, or with the region's
 * own, at the leader, else at this node POST /v1/backup/job {"backup","id"} how far it is, and what
 * came of it; id: of the node */
#ifndef API_ADMIN_BACKUP_ENDPOINT_H
#define API_ADMIN_BACKUP_ENDPOINT_H

#include "api/admin/admin_request.h"
#include "api/status/backup_report.h"

#define BACKUP_STATUS_PATH "/v1/backup/status"
#define BACKUP_CREATE_PATH "/v1/backup/create"
#define BACKUP_JOB_PATH    "/v1/backup/job"

admin_fn backup_status_read, backup_create_look, backup_create_run, backup_job_read;

#endif

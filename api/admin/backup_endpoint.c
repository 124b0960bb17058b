#include "api/admin/backup_endpoint.h"

#include "api/status/backup_report.h"

#include <inttypes.h>
#include <string.h>

static void reply_status(struct admin_request *admin) {
    struct backup_status status;

    backup_manager_status(admin->service->backups, &status);
    admin_reply_json(admin, &backup_status_json, &status);
}

void backup_status_read(struct admin_request *admin) {
    const uint64_t leader = node_leader(admin->service->node);

    if (admin->is_forwarded || leader == 0 || node_is_leader(admin->service->node)) {
        reply_status(admin);
    } else {
        admin_forward(admin, leader, reply_status);
    }
}

void backup_create_run(struct admin_request *admin) {
    const struct node_status *seen = admin_look(admin);
    struct backup_begun begun;
    struct err err;
    enum errc code;

    if (seen == NULL) {
        return;
    }
    begun.node = seen->id;
    code = backup_manager_create(admin->service->backups, admin->ask.target, &begun.backup, &err);
    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
    } else {
        admin_reply_json(admin, &backup_begun_json, &begun);
    }
}

void backup_create_look(struct admin_request *admin) {
    struct backup_status status;

    backup_manager_status(admin->service->backups, &status);
    if (admin->ask.target == NULL || strcmp(admin->ask.target, status.target) == 0) {
        admin_lead(admin);
    } else {
        backup_create_run(admin);
    }
}

void backup_job_read(struct admin_request *admin) {
    const struct node_status *seen = admin_look(admin);
    struct backup_job job;

    if (seen == NULL) {
        return;
    }
    if (admin->ask.id != 0 && admin->ask.id != seen->id &&
        node_status_member(seen, admin->ask.id) == NULL) {
        admin_fail(admin, ERR_RESOURCE_NOT_FOUND, "Node %016" PRIx64 " is no member of the region.",
                   admin->ask.id);
    } else if (admin->ask.id != 0 && admin->ask.id != seen->id && !admin->is_forwarded) {
        admin_forward(admin, admin->ask.id, NULL);
    } else if (backup_manager_job(admin->service->backups, admin->ask.backup, &job)) {
        admin_reply_json(admin, &backup_job_json, &job);
    } else {
        admin_fail(admin, ERR_RESOURCE_NOT_FOUND,
                   "This node does not know that backup: it was started again, or has taken "
                   "others since.");
    }
}

/* Implements `redoubt region accept-state`. The region stops waiting for its peers, and serves the
 * data that it has (api/serving/recovery.h). */
#include "api/admin/admin.h"
#include "api/serving/recovery.h"

#define IN(X) OP_PLAIN(X, BOOL, accept_data_loss, "accept_data_loss")
OP_IN(IN)

#define OUT(X) OUT_MEMBER(X, STR, region) OUT_MEMBER(X, BOOL, changed)
OP_OUT(OUT)

enum { POLL_MS = 10 };

static enum errc await_verdict(struct task *task) {
    return scheduler_has_served(task->service->scheduler, JOB_RECOVERY, *(uint64_t *)task->work)
               ? OK
               : task_pause(task, POLL_MS, await_verdict);
}

static enum errc accept_state(struct task *task) {
    const struct service *service = task->service;
    const struct obstacle *obstacle =
        serving_find(service, NULL,
                     REASON(LOST_GROUP) | REASON(IDENTITIES_RETURNING) | REASON(SECRETS_RETURNING) |
                         REASON(WENT_BACK) | REASON(NEWCOMER) | REASON(UNHEARD));
    uint64_t *ticket = task_work_new(task, sizeof(*ticket), NULL);

    *(struct out *)task->out = (struct out){service->region, op_bool(obstacle != NULL)};
    if (ticket == NULL || obstacle == NULL) {
        return ticket != NULL ? OK : ERR_NO_MEMORY;
    }
    if (obstacle->reason != REASON_NEWCOMER &&
        !((const struct in *)task->in)->accept_data_loss.value) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s may lack changes that its peers have. It would serve older values, "
                       "deleted secrets and withdrawn rights, and back them up. If a failover "
                       "group returns later, the writes in between become conflicts, and changes "
                       "of identities are lost. To accept that, add --accept-data-loss.",
                       service->region);
    }
    struct doubt *doubt = recovery_lock(service);

    doubt_dismiss(doubt);
    doubt->is_accepted = obstacle->reason != REASON_NEWCOMER;
    recovery_unlock(service);
    *ticket = scheduler_hurry(service->scheduler, JOB_RECOVERY);
    return await_verdict(task);
}

/* Only the administration socket offers this operation. A restored region may still have IAM
 * policies that were withdrawn after its backup. */
const struct op op_admin_accept_region_state = {
    ADMIN_OP(WRITE, "AcceptRegionState", "POST /v1/regions/accept-state", FOR_SOCKET),
    .summary =
        "Serve the region's present state, without waiting for its peers or a failover group",
    .in = &in_shape,
    .out = &out_shape,
    .admin.run = accept_state,
};

/* Reports the state of replication as the leader sees it. */
#include "api/admin/admin.h"
#include "api/status/replication_read.h"

#define REGIONS_IN(X) IN_REGION(X, F_NONE)
#define IN(X)         REGIONS_IN(X) IN_SECRET(X, F_NONE) IN_ACCOUNT(X)
OP_IN(IN)
OP_IN_SUBSET(regions, REGIONS_IN)

/* An unknown region is an error. Otherwise a mistyped name would look fully replicated. */
static enum errc read_report(struct task *task, const struct replication_query *query) {
    const struct replication_report *report = task->out;
    const struct replication_region *first = &report->regions[0];
    const enum errc code = replication_read(task->service, task->view, query, task->out);

    if (code == OK && query->region[0] != '\0' && !first->is_peer && first->waiting == 0 &&
        first->failed == 0) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "%s is not a peer of this region.",
                       query->region);
    }
    return code;
}

static enum errc read_replication(struct task *task) {
    const struct in *in = task->in;
    struct replication_report *report = task->out;

    backup_brief_read(task->service->backups, &report->backup);
    return read_report(task, &(struct replication_query){.region = in->region});
}

const struct op op_admin_read_replication = {
    ADMIN_OP(READ, "ReadReplication", "POST /v1/replication/regions", FOR_ADMINISTRATORS),
    .summary = "Show for each other region how many changes wait for it, and why",
    .in = &regions_shape,
    .admin.report = &replication_json,
    .admin.run = read_replication,
};

static enum errc list_replicas(struct task *task) {
    struct in *in = task->in;
    Redoubt__Secret *secret = NULL;
    const enum errc code =
        in->secret[0] != '\0' ? admin_find_secret(task, in->secret, &in->account, &secret) : OK;
    const struct replication_query query = {.region = in->region,
                                            .wants_unsynced = secret == NULL,
                                            .account = in->account,
                                            .secret = secret};

    return code == OK ? read_report(task, &query) : code;
}

const struct op op_admin_list_replicas = {
    ADMIN_OP(READ, "ListReplicas", "POST /v1/replication/links", FOR_ADMINISTRATORS),
    .summary = "List the replicas of one secret, or all replicas that are not InSync, with the "
               "state of each region",
    .in = &in_shape,
    .admin.report = &replication_json,
    .admin.run = list_replicas,
};

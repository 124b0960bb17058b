/* Shows and changes the nodes of the region. Membership changes skip the read barrier, because the
 * consensus core checks the quorum itself and gives a more precise error. */
#include "api/admin/admin.h"
#include "api/status/node_report.h"

#define IN(X)          IN_ID(X, id, F_REQ)
#define TRANSFER_IN(X) IN_ID(X, id, F_NONE)
OP_IN(IN)
OP_IN_SUBSET(transfer, TRANSFER_IN)

static enum errc read_node(struct task *task) {
    admin_status_fill(task->out, task->service, task_status(task));
    return OK;
}

const struct op op_admin_read_node = {
    ADMIN_OP(READ, "ReadNode", "GET /v1/status", FOR_ADMINISTRATORS),
    .summary = "Show the state of the node that answers",
    .in = &op_nothing_shape,
    .admin.report = &admin_status_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = read_node,
};

const struct op op_admin_list_nodes = {
    ADMIN_OP(READ, "ListNodes", "GET /v1/members", FOR_ADMINISTRATORS),
    .summary = "List the nodes of the region",
    .in = &op_nothing_shape,
    .admin.report = &admin_status_json,
    .admin.site = RUNS_AT_LEADER_IF_ANY,
    .admin.skips_barrier = true,
    .admin.run = read_node,
};

static enum errc change_node(struct task *task, enum node_change_kind kind) {
    const struct in *in = task->in;

    return task_change(task, kind, admin_id(in->id), NULL, task_done);
}

static enum errc promote_node(struct task *task) {
    return change_node(task, NODE_PROMOTE);
}

const struct op op_admin_promote_node = {
    ADMIN_OP(WRITE, "PromoteNode", "POST /v1/members/promote", FOR_ADMINISTRATORS),
    .summary = "Let a node vote",
    .in = &in_shape,
    .admin.is_about_node = true,
    .admin.skips_barrier = true,
    .admin.run = promote_node,
};

static enum errc remove_node(struct task *task) {
    return change_node(task, NODE_REMOVE);
}

const struct op op_admin_remove_node = {
    ADMIN_OP(WRITE, "RemoveNode", "POST /v1/members/remove", FOR_ADMINISTRATORS),
    .summary = "Remove a node from the region",
    .in = &in_shape,
    .admin.is_about_node = true,
    .admin.skips_barrier = true,
    .admin.run = remove_node,
};

static enum errc transfer_leadership(struct task *task) {
    return change_node(task, NODE_TRANSFER);
}

const struct op op_admin_transfer_leadership = {
    ADMIN_OP(WRITE, "TransferLeadership", "POST /v1/members/transfer", FOR_ADMINISTRATORS),
    .summary = "Hand the leadership to the node in `id`, or to any other voter",
    .in = &transfer_shape,
    .admin.is_about_node = true,
    .admin.skips_barrier = true,
    .admin.run = transfer_leadership,
};

static enum errc raise_level(struct task *task) {
    return task_change(task, NODE_RAISE_LEVEL, 0, NULL, task_done);
}

const struct op op_admin_raise_level = {
    ADMIN_OP(WRITE, "RaiseLevel", "POST /v1/level/raise", FOR_ADMINISTRATORS),
    .summary = "Turn on the new features of this release. Earlier releases cannot run in the "
               "region afterwards",
    .in = &op_nothing_shape,
    .admin.skips_barrier = true,
    .admin.run = raise_level,
};

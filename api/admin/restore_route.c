#include "api/admin/restore_route.h"

static const char **member_of(const struct task *task, const char *name) {
    return shape_member(task->context->op->in, task->in, name);
}

enum errc restore_admit(struct task *task) {
    if (task->via == VIA_SOCKET) {
        *member_of(task, "principal") = *member_of(task, "caller") = "";
    }
    if (task->via != VIA_PEER && (*member_of(task, "principal"))[0] == '\0') {
        return OK;
    }
    const enum errc code = group_admit_caller(task);

    return code != OK || (*member_of(task, "group"))[0] != '\0'
               ? code
               : err_set(task->err, ERR_MALFORMED, "Another region must name a \"group\".");
}

static enum errc relay(struct task *task, const char *primary) {
    const struct op *op = task->context->op;

    *member_of(task, "caller") = task->by;
    task->record.is_skipped = true; /* the primary records the change */
    return op->class == OP_WRITE
               ? group_call_once(task, primary, op, task->in, group_relay_answer)
               : task_call(task, &(struct task_call){.region = primary, .op = op, .in = task->in},
                           group_relay_answer);
}

enum errc restore_route(struct task *task, task_fn *run) {
    const char *name = *member_of(task, "group"), *here = task->service->region;
    Redoubt__Groups *groups = NULL;
    const enum errc code = name[0] != '\0' ? group_read_all(task, &groups) : OK;
    const Redoubt__Group *group = groups_find_name(groups, name);
    const enum group_role role = group != NULL ? group_role(group, here, NULL) : GROUP_OUTSIDE;

    if (code != OK || name[0] == '\0' || role == GROUP_PRIMARY) {
        return code == OK ? run(task) : code;
    }
    if (role == GROUP_FOLLOWER && (*member_of(task, "principal"))[0] == '\0') {
        return relay(task, group->promised->region);
    }
    return err_set(task->err, ERR_UNAVAILABLE,
                   "The primary region or the members of failover group %s are changing, so %s "
                   "cannot answer for it. Run the command again when `redoubt status` shows a "
                   "primary.",
                   name, here);
}

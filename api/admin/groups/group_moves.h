/* Lets MoveIdentityHome move the primary of the group of the identities. */
#ifndef API_ADMIN_GROUPS_GROUP_MOVES_H
#define API_ADMIN_GROUPS_GROUP_MOVES_H

#include "api/task.h"

/* All texts live as long as the request. */
struct identity_move_outcome {
    const char *home;
    int64_t epoch;   /* the directory's epoch */
    bool is_at_home; /* the region is the primary already */
    bool is_pending;
    bool may_lose_changes;
    const char *obstacle;    /* set by a dry run that finds one */
    const char *unreachable; /* the members that do not answer, or NULL */
};

struct identity_move {
    const char *region;
    bool may_fail_over;
    struct identity_move_outcome outcome;

    /* These members belong to group_move_identities. */
    void *work;
    task_fn *then;
};

/* Runs SwitchoverGroup or FailoverGroup with the words `how`. It then sets move->outcome, and calls
 * `then` with the caller's task->work. An error fails the task. */
MUSTCHECK enum errc group_move_identities(struct task *task, struct identity_move *move,
                                          const char *how, task_fn *then);

#endif

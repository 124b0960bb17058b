/* Keeps a change of the stored settings from locking clients out (docs/reference/endpoint.md). */
#ifndef API_ADMIN_ENDPOINT_GUARD_H
#define API_ADMIN_ENDPOINT_GUARD_H

#include "api/admin/node_survey.h"

/* The word of `how` with which an operator accepts that machines are locked out. */
#define HOW_ACCEPT_LOCKOUT "accept-lockout"

/* The caller fills in the first four members. The struct must live as long as the task. */
struct endpoint_guard {
    const Redoubt__DirectoryEntry *former; /* the scope's entry, or NULL */
    const Redoubt__DirectoryEntry *next;
    bool accepts_lockout;
    task_fn *then; /* must call endpoint_guard_finish */

    struct node_survey survey;
    const char *own_objection;
};

/* Refuses a change that drops a name or an authority which a machine needs. Then asks the nodes
 * whether clients would still accept their certificates, and runs guard->then. */
MUSTCHECK enum errc endpoint_guard_begin(struct task *task, struct endpoint_guard *guard);
/* Refuses the change if a node has objected. A node that has not answered takes itself out of
 * service when it learns of the change. */
MUSTCHECK enum errc endpoint_guard_finish(struct task *task, const struct endpoint_guard *guard);

#endif

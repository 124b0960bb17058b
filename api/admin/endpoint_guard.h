/* Keeps a change of the stored settings from locking clients out (docs/reference/endpoint.md). */
#ifndef API_ADMIN_ENDPOINT_GUARD_H
#define API_ADMIN_ENDPOINT_GUARD_H

#include "api/admin/node_survey.h"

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
/* Refuses the change if a node has objected. Sets *ret_unchecked to the nodes and regions that have
 * not answered, or to NULL. Such a node checks its certificate when it learns of the change. */
MUSTCHECK enum errc endpoint_guard_finish(struct task *task, const struct endpoint_guard *guard,
                                          const char **ret_unchecked);

#endif

/* Lists the KMS keys that a failover group connects without a mapping, although its secrets do not
 * name them. Release 0.3.0 made such matches by any common alias, and members keep them. */
#ifndef API_ADMIN_GROUPS_GROUP_MATCHES_H
#define API_ADMIN_GROUPS_GROUP_MATCHES_H

#include "api/admin/groups/group_survey.h"

/* This struct must be task->work. */
struct group_matches {
    struct group_survey survey;
    /* The matches, separated by spaces, in the form in which UpdateFailoverGroup takes mappings. */
    const char *text;
    bool is_partial; /* a member has not answered, or has not read all of its secrets */

    const Redoubt__GroupConfig *config;
    char after[LIMIT_NAME + 1];
    unsigned scanned, n_found;
    uint64_t until_ms;
    task_fn *then;
};

/* Asks all members. The survey must have run. */
MUSTCHECK enum errc group_matches_run(struct task *task, task_fn *then);

#endif

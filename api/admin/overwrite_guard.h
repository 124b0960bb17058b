/* Keeps `region return` and `region rejoin --send` from destroying secrets in a region that cannot
 * keep what they overwrite, which is a region below level 8.
 *
 * The sender asks the target region first. A region that does not keep overwritten secrets
 * describes each named secret, in order. The sender then leaves out the secrets that have changes
 * which it lacks, unless the request has `force`. */
#ifndef API_ADMIN_OVERWRITE_GUARD_H
#define API_ADMIN_OVERWRITE_GUARD_H

#include "api/task.h"
#include "replication/failover_report.h"

/* The texts are borrowed for the life of the request. */
struct overwrite {
    const char *region;
    const char *secrets; /* the lines that the page was made from */
    bool is_forced;
};

/* Gives a reason to each row of the failover page in task->out that must not be sent, and continues
 * with `then`. Replaces task->work. */
MUSTCHECK enum errc overwrite_guard(struct task *task, const struct overwrite *overwrite,
                                    task_fn *then);
/* Returns the KMS key that the link of a row has to name so that the target region keeps the
 * secret's key, or NULL if the link needs none. */
char *overwrite_guard_key(const struct task *task, size_t row);

#endif

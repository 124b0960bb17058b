/* A region below level 8 does not keep a copy of a secret that replication overwrites. This guard
 * stops `region return` and `region rejoin --send` from destroying secrets in such a region.
 *
 * The sender queries the target region first. A target below level 8 describes each named secret,
 * in order. The sender then skips the secrets that have changed in the target region, unless the
 * request has `force`.
 *
 * A target of any level also says which secrets it keeps as its own, and which an isolated sender
 * may not replace. */
#ifndef API_ADMIN_OVERWRITE_GUARD_H
#define API_ADMIN_OVERWRITE_GUARD_H

#include "api/task.h"
#include "replication/failover_report.h"

/* The texts are borrowed for the life of the request. */
struct overwrite {
    const char *region;
    const char *secrets; /* the request's `secrets` member, one secret on each line */
    bool is_forced;
    bool spares_kept; /* the operator has not chosen the secrets by name */
};

/* Sets `reason` in each row of task->out (a failover page) whose secret must not be sent, and
 * continues with `then`. Replaces task->work. */
MUSTCHECK enum errc overwrite_guard(struct task *task, const struct overwrite *overwrite,
                                    task_fn *then);
/* Returns the KMS key that the secret in `row` has in the target region, or NULL. The new link must
 * name this key, or the target region would switch the secret to its default key. */
char *overwrite_guard_key(const struct task *task, size_t row);

#endif

/* What KMS keys need when their time has come: new material, or their end. For jobs/expiry.c, which
 * looks, proposes and waits. The jobs' thread. */
#ifndef JOBS_KEY_EXPIRY_H
#define JOBS_KEY_EXPIRY_H

#include "base/errc.h"
#include "base/limits.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "storage/view.h"

struct key_task {
    char account[LIMIT_ACCOUNT + 1];
    char key_id[LIMIT_ALIAS + 1];
};

struct key_tasks {
    struct key_task items[LIMIT_JOBS_BATCH];
    size_t n;
};

/* The keys of all accounts that need something at `now_ms`, as many as fit. Reads every
 * key. */
MUSTCHECK enum errc key_jobs_find(const struct view *view, int64_t now_ms, struct key_tasks *ret);
/* The command for one of them, owned by the caller; NULL: none (any more), or it cannot be made,
 * which the log tells. */
struct proposal *key_jobs_propose(const struct view *view, struct keyring *keyring,
                                  const struct key_task *task, int64_t now_ms);

#endif

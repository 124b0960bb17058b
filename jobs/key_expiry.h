/* Finds the KMS keys that must be rotated or removed, and builds the commands for jobs/expiry.c. */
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
    bool has_awaited; /* a group's key is between the two steps of a rotation, or is about to be */
};

/* Scans the keys of all accounts, and returns up to LIMIT_JOBS_BATCH that are due at `now_ms`. */
MUSTCHECK enum errc key_jobs_find(const struct view *view, int64_t now_ms, struct key_tasks *ret);
/* Returns an owned proposal for a key that was found in this view. Returns NULL if the key is no
 * longer due, or if the command cannot be built. */
struct proposal *key_jobs_propose(const struct view *view, struct keyring *keyring,
                                  const struct world *world, const struct key_task *task,
                                  int64_t now_ms);

#endif

/* One attempt of one rotation: from the secret as it is now, by its steps, to the command that says
 * how it went.
 *
 * It can be repeated whatever became of it, by another leader too: what has begun goes on under the
 * same token, from the first step. Between steps it looks at the state again, and leaves when the
 * rotation has ended by other means. It waits: any thread but those of the node. */
#ifndef ROTATION_ATTEMPT_H
#define ROTATION_ATTEMPT_H

#include "base/quotas.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "crypto/keyring.h"
#include "rotation/functions.h"
#include "rotation/rotation_event.h"
#include "storage/engine/engine.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* What all of them are done with. All borrowed. */
struct rotation_tools {
    struct engine *engine;
    struct node *node;
    struct region_clock *clock;
    struct keyring *keyring;
    const struct world *world;
    const struct quotas *quotas;
    struct functions *functions;
    const char *region;            /* own */
    const live_networks *networks; /* the private networks that databases may be in; may be NULL */
    const char *database_ca;       /* file of their certificates' authorities; NULL: the system's */
    int64_t retry_ms;              /* from the first failure to the second attempt */
    /* Runs for what this node has done, after it is in the state. */
    void (*told_cb)(void *arg, const struct rotation_event *event);
    void *told_arg;
};

struct rotation_attempt {
    const struct rotation_tools *tools;
    const char *account;
    const char *name;
    int64_t now_ms;                  /* the rotation is due at this time */
    const atomic_bool *is_cancelled; /* from then on it leaves as soon as it can, and quietly */
    atomic_bool *has_begun;          /* set when the secret has a run: when that has ended, the
                                        attempt may be cancelled */
    char *token;                     /* gets that run's token, before `has_begun` is set. It has
                                        room for LIMIT_TOKEN characters */
    uint64_t *commit_ms;             /* set to how long its last command took, where it had one */
};

/* True: the state has moved on, and more may be due now. False: nothing was decided, so that it is
 * of no use to try again at once. */
MUSTCHECK bool rotation_attempt(const struct rotation_attempt *attempt);

#endif

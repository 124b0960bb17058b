/* Holds a secret's rotation back while one of its replicas may have been promoted.
 *
 * A promotion pauses the rotation only when its notice has arrived. A region that comes back has
 * overdue rotations at once, and they would change passwords that the survivor's clients use. The
 * runner therefore first asks the replicas' regions whether a notice is still queued.
 *
 * A region that does not answer holds the rotation only if it has not confirmed this region's
 * present life (storage/lives.h), and is not paused. The loss of a replica's region alone thus
 * stops no rotation. Only the runner's job calls these functions. */
#ifndef ROTATION_PROMOTION_CHECK_H
#define ROTATION_PROMOTION_CHECK_H

#include "base/limits.h"
#include "cluster/scheduler/job.h"
#include "net/peer_regions.h"

struct promotion_peer {
    char region[LIMIT_REGION_NAME + 1];
    /* These times are from the wall clock, which also runs while the machine is suspended. */
    int64_t cleared_ms, valid_ms; /* rotations may go on for `valid_ms` from `cleared_ms` */
    unsigned failures;            /* the unanswered questions in a row */
    bool is_wanted;               /* a rotation waits for this region's answer */
    const char *reported;         /* the reason that the log has for the present wait, or NULL */
};

struct promotion_check {
    struct peer_regions *regions; /* borrowed; NULL turns the check off */
    const struct world *world;    /* borrowed */
    struct promotion_peer peers[LIMIT_PEERS];
    size_t n_peers;
};

/* Returns true if the secret's rotation has to wait, also if the store cannot be read. */
bool promotion_check_holds(struct promotion_check *check, const struct view *view,
                           const char *account, const char *name);
/* Asks the regions for which rotations wait, which may take some seconds. Returns true if some of
 * those rotations may go on now. */
bool promotion_check_ask(struct promotion_check *check, struct job *job);

#endif

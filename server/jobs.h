/* What the service does by itself when its time has come: it removes secrets at the end of their
 * recovery window, overwritten secrets that have expired, and versions that grew old; it rotates
 * KMS keys, and removes those whose waiting period is over; and it changes the keys of session
 * tokens.
 *
 * A thread looks every interval for what is due by the region's time (cluster/raft/region_clock.h),
 * in the leader only, and proposes a command for each, LIMIT_JOBS_BATCH at a time. The commands
 * carry their preconditions: what the thread saw may be old, and two leaders do no harm. What
 * cannot be done (yet) waits for the next look. Nothing is kept that matters.
 *
 * If the region's time is more than a day ahead of what this node knew before it started, the
 * leader says so in the log and removes nothing for ten minutes: wrong clocks can be set right. */
#ifndef SERVER_JOBS_H
#define SERVER_JOBS_H

#include "audit/trail.h"
#include "base/catch_up.h"
#include "base/errc.h"
#include "base/quotas.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "crypto/keyring.h"
#include "storage/engine/engine.h"

struct jobs;

struct jobs_options {
    struct engine *engine; /* all borrowed for the jobs' life */
    struct node *node;
    struct region_clock *clock;
    struct keyring *keyring;
    const char *region;        /* own; NULL: no session keys are made here */
    const char *identity_home; /* the setting [identity] home, or NULL */
    const struct world *world;
    const struct quotas *quotas;
    struct trail *trail; /* is told of what was done; NULL: there is none */
    unsigned interval_ms;
    const char *data; /* folder that remembers the region's time; NULL: none does */
};

/* Without its thread. Returns owned; NULL without memory. */
struct jobs *jobs_new(const struct jobs_options *options);
void jobs_start(struct jobs *jobs);
/* Makes the thread check at once for everything that is due, including KMS keys. Returns the
 * request, which is borrowed. Any thread may call it. */
const struct catch_up *jobs_catch_up(struct jobs *jobs);
/* Nothing is proposed any more. Does not wait; takes NULL too. Any thread. */
void jobs_stop(struct jobs *jobs);
/* After jobs_stop and node_stop, which answers what is under way. Takes NULL too. */
void jobs_free(struct jobs *jobs);

/* One look, on the caller's thread: what the thread does again and again. Only without the thread.
 * Returns when what it proposed is decided. */
struct jobs_report {
    unsigned purged; /* secrets */
    unsigned pruned; /* secrets that lost versions */
    unsigned keys_rotated;
    unsigned keys_purged;
    unsigned failed; /* commands that were not decided: what they are about is still due */
};
void jobs_check(struct jobs *jobs, struct jobs_report *ret);

#endif

/* Finds the recent changes that one watcher may learn of. Worker threads. */
#ifndef API_FEED_WATCH_SCAN_H
#define API_FEED_WATCH_SCAN_H

#include "api/feed/watch_access.h"
#include "api/feed/watch_pass.h"
#include "storage/recent_changes.h"

enum {
    WATCH_PAGE = 200,       /* a scan ends after the log entry that brings it to so many secrets */
    WATCH_FOUND_MAX = 1024, /* a log entry that exceeds this number counts as lost */
    /* The unit of effort is the time to read one change, which is about a microsecond. */
    WATCH_SCAN_EFFORT = 4096,
};

/* A secret that the request names. The strings are in the arena. */
struct watched_secret {
    const char *id; /* the text that the caller sent */
    const char *account, *name;
    const char *suffix; /* "" unless the id is a complete ARN */
    uint64_t hash;      /* the hash of its watch_key */
    enum watch_sight sight;
    bool has_removal; /* the scan has found a removal that the caller may learn of */
};

/* A secret that has changed. The string is in the arena. */
struct watch_found {
    const char *id;
    enum recent_kind kind; /* the latest change, but RECENT_METADATA only if there is no other */
    uint64_t index;        /* the log entry of the first change */
};

struct watch_scan {
    struct op_context *context;
    struct watched_secret *secrets; /* NULL: the scan covers a prefix in the caller's account */
    size_t n_secrets;
    const char *prefix;
    bool reads_group_log; /* the changes come from a group's log (api/feed/watch_group.h) */

    /* The caller sets walk.position and walk.needs_anchor. The scan sets the rest. */
    struct recent_walk walk;
    bool is_unconfirmed;       /* the scan has stopped at a change that waits for a majority */
    struct watch_found *found; /* in the arena */
    size_t n_found;
};

/* Sets secret->sight. With SIGHT_NONE, context->err has the refusal. Returns an error if this
 * region cannot answer for the secret. */
MUSTCHECK enum errc watched_secret_authorize(struct op_context *context,
                                             struct watched_secret *secret);

/* Reads a few milliseconds' worth of changes from context->view. */
MUSTCHECK enum errc watch_scan_run(struct watch_scan *scan);

/* Adds one change to scan->found, if the caller may learn of it. A change from a group's log has
 * its stamp as its index. Such a change has no record of a removed secret, and then no suffix. */
MUSTCHECK enum errc watch_scan_visit(struct watch_scan *scan, const struct recent_change *change);

#endif

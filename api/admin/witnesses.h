/* Finds out whether another region is alive. A failed probe may only mean a broken link, so the
 * other peers, called witnesses, are asked to probe the region too before it is treated as lost. */
#ifndef API_ADMIN_WITNESSES_H
#define API_ADMIN_WITNESSES_H

#include "api/task.h"

/* --- Probing a region --- */

/* The minimum time without a message from a region before it can be considered lost. */
enum { PROBE_SILENT_MS = 2 * LIMIT_WATERMARKS_IDLE_MS };

/* Sends the region an empty replication batch. `then` finds the outcome in task->call. */
MUSTCHECK enum errc probe_region(struct task *task, const char *region, unsigned timeout_ms,
                                 task_fn *then);
/* Returns true if the probe got an HTTP status below 500. A node that lacks a quorum or its root
 * key answers with 5xx, which does not show that its region is alive. */
bool probe_says_alive(const struct peer_call *call);
/* Returns true if the probe was sent but got no response. The region's other nodes may work. */
bool probe_has_hung(const struct peer_call *call);
/* Returns true if this node was too busy to send the probe. */
bool probe_was_not_made(const struct peer_call *call);
/* Call this after a failed probe. Returns true if the probed node did respond, and the region's
 * last message (at `heard_ms`) is recent. The region may then still work, with only the probed node
 * cut off from it. */
bool probe_is_unsure(const struct task *task, int64_t heard_ms);

/* --- Asking the witnesses --- */

struct witnesses;
struct overview;

/* The witnesses' answers about one region. Each string names the first witness that gave that
 * answer, or is empty. */
struct testimony {
    char reached_by[LIMIT_REGION_NAME + 1]; /* this witness finds the region alive */
    char unsure[LIMIT_REGION_NAME + 1];     /* see probe_is_unsure */
    char unknown[LIMIT_REGION_NAME + 1];    /* this witness did not answer, or cannot probe */
    uint64_t n_unknown;
};

/* Asks all other peers about `region`. *ret lives as long as the request. */
MUSTCHECK enum errc witnesses_ask(struct task *task, const char *region, struct witnesses **ret,
                                  task_fn *then);
/* Asks each region that answered in `overview` to probe each region that did not answer. This takes
 * two seconds at most. */
MUSTCHECK enum errc witnesses_ask_about_silent(struct task *task, const struct overview *overview,
                                               struct witnesses **ret, task_fn *then);

/* Collects the answers about `region`. If `witnesses` is NULL, *ret is empty. */
void witnesses_read(const struct witnesses *witnesses, const char *region, struct testimony *ret);

#endif

/* Finds out whether another region is alive. A region that is silent towards this one may only be
 * behind a broken link, so the other peers are asked as witnesses before it is treated as lost. */
#ifndef API_ADMIN_WITNESSES_H
#define API_ADMIN_WITNESSES_H

#include "api/task.h"

/* --- Probing a region --- */

/* A lost region is silent for at least this long. */
enum { PROBE_SILENT_MS = 2 * LIMIT_WATERMARKS_IDLE_MS };

/* Sends the region a command that does nothing. `then` finds the outcome in task->call. */
MUSTCHECK enum errc probe_region(struct task *task, const char *region, unsigned timeout_ms,
                                 task_fn *then);
/* Returns true if the region took the command, or refused it as a leader does. A node without a
 * quorum or without its root key answers too, but that does not make its region alive. */
bool probe_says_alive(const struct peer_call *call);
/* Returns true if a node took the probe and hangs. That says nothing about the other nodes. */
bool probe_has_hung(const struct peer_call *call);
/* Returns true if this node was too busy to send the probe. */
bool probe_was_not_made(const struct peer_call *call);
/* Returns true if a node that takes no commands has answered, and its region was heard recently,
 * at `heard_ms`. That node may be cut off from the rest of its region, which still works. */
bool probe_is_unsure(const struct task *task, int64_t heard_ms);

/* --- Asking the witnesses --- */

struct witnesses;
struct overview;

/* The witnesses' answers about one region. Each text names one witness, and is empty if there is no
 * such witness. */
struct testimony {
    char reached_by[LIMIT_REGION_NAME + 1]; /* this witness finds the region alive */
    char unsure[LIMIT_REGION_NAME + 1];     /* see probe_is_unsure */
    char unknown[LIMIT_REGION_NAME + 1];    /* this witness did not answer, or cannot probe */
    uint64_t n_unknown;
};

/* Asks all other peers about `region`. *ret lives as long as the request. */
MUSTCHECK enum errc witnesses_ask(struct task *task, const char *region, struct witnesses **ret,
                                  task_fn *then);
/* Asks the regions of the overview that have answered about each region that has not. This takes
 * two seconds at most. */
MUSTCHECK enum errc witnesses_ask_about_silent(struct task *task, const struct overview *overview,
                                               struct witnesses **ret, task_fn *then);

/* With NULL for `witnesses`, the testimony is empty. */
void witnesses_read(const struct witnesses *witnesses, const char *region, struct testimony *ret);

#endif

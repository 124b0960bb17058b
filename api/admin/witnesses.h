/* Finds out whether another region is alive. A region that is silent towards this one may only be
 * behind a broken link, so the other peers are asked as witnesses before it is treated as lost.
 *
 *   POST /v1/promotions/witness   {"region", "how"}   the peer probes that region now, and answers
 *                                 {"state": "alive" | "unsure" | "silent" | "unknown"}
 *
 * Everything runs on the worker of an admin request. */
#ifndef API_ADMIN_WITNESSES_H
#define API_ADMIN_WITNESSES_H

#include "api/admin/admin_request.h"

#define WITNESS_PATH "/v1/promotions/witness"

/* --- probing a region --- */

/* Sends the region admin->ask.region a command that does nothing. `then` finds the outcome in
 * admin->call, and admin->asks counts the probe. */
void probe_region(struct admin_request *admin, unsigned timeout_ms, admin_fn *then);
/* The region took the command, or refused it as a leader does. A node without a quorum or without
 * its root key answers too, but that does not make its region alive. */
bool probe_says_alive(const struct peer_call *call);
/* A node took the probe and hangs. That says nothing about the region's other nodes. */
bool probe_has_hung(const struct peer_call *call);
/* This node was too busy to send the probe. */
bool probe_was_not_made(const struct peer_call *call);
/* A node answered that takes no commands, and the region was heard lately, at `heard_ms`. That node
 * may be cut off from the rest of its region, which goes on. */
bool probe_is_unsure(const struct admin_request *admin, int64_t heard_ms);
enum { PROBE_SILENT_MS = 2 * LIMIT_WATERMARKS_IDLE_MS };

/* --- asking the witnesses --- */

struct witnesses;
struct overview;

/* The witnesses' answers about one region. Each text names one witness, and is empty if there is no
 * such witness. */
struct testimony {
    char reached_by[LIMIT_REGION_NAME + 1]; /* it finds the region alive */
    char unsure[LIMIT_REGION_NAME + 1];     /* see probe_is_unsure */
    char unknown[LIMIT_REGION_NAME + 1];    /* it did not answer, or cannot probe the region */
    uint64_t n_unknown;
};

/* Questions about `region` to all other peers. Returns owned; NULL without memory. */
struct witnesses *witnesses_of_region(const struct service *service, const char *region);
/* Questions about each region of the overview that did not answer, to the peers that did. They take
 * two seconds at most. Returns owned; NULL without memory. */
struct witnesses *witnesses_of_overview(const struct overview *overview);
/* Takes a struct witnesses, or NULL. The signature fits admin->work_free. */
void witnesses_free(void *arg);

/* Asks all questions at once, and runs `then` when each has come back. Borrows `witnesses` until
 * then. Without memory (`witnesses` is NULL) the admin request is answered instead. */
void witnesses_ask(struct admin_request *admin, struct witnesses *witnesses, admin_fn *then);
/* With NULL for `witnesses`, the testimony is empty. */
void witnesses_read(const struct witnesses *witnesses, const char *region, struct testimony *ret);
/* Sets `reached_by` in the overview's regions. */
void witnesses_fill_overview(const struct witnesses *witnesses, struct overview *overview);

/* --- being a witness --- */

/* The handler of the peer listener, and the row of the admin request that it begins. */
void witness_handle(struct exchange *exchange, const struct service *service);
void witness_read(struct admin_request *admin);

#endif

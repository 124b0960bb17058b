/* Finds out whether other regions have reported every replica that they have promoted. Only then
 * are the lists of `redoubt region rejoin` complete.
 *
 * A region that promotes a replica queues a notice for the former primary's region, and keeps the
 * notice until it is acknowledged. Each peer is asked whether it still has such a notice queued. */
#include "api/admin/admin.h"
#include "storage/lives.h"

#include <string.h>

/* The peer may have to wait for an election before it can read its state. */
enum { ASK_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS, WORD = 16 };

#define IN(X) IN_REGION(X, F_NONE)
OP_IN(IN)

#define HEARD_OUT(X)   OUT_MEMBER(X, STR, state) OUT_MEMBER(X, STR, region) OUT_MEMBER(X, STR, reason)
#define WAITING_OUT(X) OUT_MEMBER(X, STR, notices)
#define OUT(X)         HEARD_OUT(X) WAITING_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(heard, HEARD_OUT)
OP_OUT_SUBSET(waiting, WAITING_OUT)

static enum errc read_waiting(struct task *task) {
    bool has_notice = false;
    const enum errc code =
        view_outbox_has_notice(task->view, task->peer_region, NULL, NULL, &has_notice);

    ((struct out *)task->out)->notices = has_notice ? "waiting" : "none";
    return code;
}

const struct op op_admin_read_waiting_notices = {
    ADMIN_OP(READ, "ReadWaitingNotices", "POST /v1/promotions/notices", VIA_PEER),
    .summary = "Report whether a promotion notice is still queued for the calling region",
    .out = &waiting_shape,
    .admin.site = RUNS_HERE,
    .admin.run = read_waiting,
};

static enum errc reply_state(struct task *task, const char *state, const char *reason) {
    struct out *out = task->out;

    out->state = state;
    out->reason = reason;
    return OK;
}

/* After a restore of either region, the peer's replicas must be compared with their
 * primaries again (replication/PROTOCOL.md). That comparison does not run while the peer is
 * paused. */
static enum errc check_links(struct task *task) {
    const char *region = ((const struct out *)task->out)->region;
    bool is_confirmed = false;
    const enum errc code = view_is_confirmed(task->view, region, &is_confirmed);

    if (code != OK || is_confirmed) {
        return code != OK ? code : reply_state(task, "told", NULL);
    }
    return peer_regions_is_paused(task->service->regions, region)
               ? reply_state(task, "unknown", "it is paused, and its replicas are not checked")
               : reply_state(task, "checked", "its replicas are being checked");
}

static enum errc peer_answered(struct task *task) {
    const struct peer_call *call = task->call;
    char word[WORD];

    if (call->code != OK) {
        return reply_state(task, "unknown", "it cannot be reached");
    }
    if (call->status == 404) {
        return reply_state(task, "unknown", "its release cannot report promotions");
    }
    if (call->status != 200 || !admin_text_read(&call->response, "notices", word, sizeof(word))) {
        return reply_state(
            task, "unknown",
            arena_printf(task->arena, "it answers with HTTP status %d", call->status));
    }
    return strcmp(word, "none") == 0 ? task_read(task, check_links)
                                     : reply_state(task, "tells", NULL);
}

static enum errc read_notices(struct task *task) {
    const struct in *in = task->in;
    char *next = arena_alloc(task->arena, LIMIT_REGION_NAME + 1);
    const struct task_call spec = {
        .region = next, .op = &op_admin_read_waiting_notices, .timeout_ms = ASK_MS};

    if (next == NULL) {
        return ERR_NO_MEMORY;
    }
    peer_regions_next(task->service->regions, in->region, next);
    ((struct out *)task->out)->region = admin_text_or_null(next);
    return next[0] != '\0' ? task_call(task, &spec, peer_answered)
                           : reply_state(task, "told", NULL);
}

const struct op op_admin_read_promotion_notices = {
    ADMIN_OP(READ, "ReadPromotionNotices", "POST /v1/stale/heard", FOR_ADMINISTRATORS),
    .summary = "Show whether a peer has reported all secrets that it promoted. The peer is the "
               "next one after `region` by name. The `state` value `told` means yes. After "
               "`tells` or `checked`, ask again later",
    .in = &in_shape,
    .out = &heard_shape,
    .admin.site = RUNS_HERE,
    .admin.run = read_notices,
};

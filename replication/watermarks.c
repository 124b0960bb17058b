#include "replication/watermarks.h"

#include "base/limits.h"
#include "base/metrics.h"
#include "base/shifted_world.h"
#include "cluster/raft/confirm_leading.h"
#include "cluster/raft/transport/member.h"
#include "replication/groups/group_discovery.h"
#include "replication/ship_board.h"
#include "replication/standing.h"
#include "replication/wire.h"

#include <stdio.h>
#include <string.h>

enum {
    PAGE = 1000,      /* entries of the outbox; each takes about a microsecond to read */
    FAILED_COSTS = 5, /* a failed entry counts as so many, because its link is read too */
    PAGE_PAUSE_MS = 10,
    BODY_MAX = 1024 + LIMIT_PEER_ADDRESSES,
    HELLO_MS =
        50, /* the first delay before a peer that has not confirmed this region is asked again */
};

struct sender {
    struct job *job;
    const struct job_host *host;
    const char *peer;
    struct ship_board *board;
    unsigned away_ms;       /* the retry delay; 0 while the peer answers */
    unsigned hello_ms;      /* the retry delay until the peer confirms this region; then 0 */
    uint64_t told_retry_ms; /* identifies the outage that this job has put on the board */
    int64_t shift_ms;       /* world_shift_ms before the last batch */
    /* In this version of the table of peers, no link is left that failed because the peer was
     * unknown. Failed links, of which there may be many, need not be read until the table changes.
     */
    unsigned tried_version;
    bool knows_groups; /* the peer has said in which failover groups this region is a voter */
};

/* The state of one pass over the outbox. */
struct count {
    const char *peer;
    bool skips_failed;
    const struct view *view;
    struct outbox_key at;
    bool has_at;
    size_t n_page;
    enum errc code;
    bool has_untried; /* a link has failed because the peer was unknown */
    int64_t oldest_ms;
    uint64_t waiting;
};

static unsigned doubled(unsigned ms, unsigned first_ms, unsigned max_ms) {
    return ms == 0 ? first_ms : 2 * ms < max_ms ? 2 * ms : max_ms;
}

/* ---- Counting ---- */

/* A link that failed because the peer was unknown is about to be tried again, and its changes are
 * older than the failure. Other failed links stay failed until somebody acts. */
static void count_failed(struct count *count, const struct outbox_key *key) {
    Redoubt__Link *link = NULL;

    count->code = view_link(count->view, key->account, key->name, count->peer, &link);
    if (link != NULL && link->failure == REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION) {
        count->waiting++;
        count->has_untried = true;
    }
    redoubt__link__free_unpacked(link, NULL);
    count->n_page += FAILED_COSTS - 1;
}

/* The notice of a promotion counts only if a change or a deletion waits behind it. */
static void count_due(struct count *count, const Redoubt__Outbox *entry) {
    if (entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED && !entry->has_since_ms &&
        !entry->has_delete_generation) {
        return;
    }
    count->waiting++;
    if (entry->since_ms < count->oldest_ms) {
        count->oldest_ms = entry->since_ms;
    }
}

static bool count_entry(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct count *count = arg;

    if (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED && count->skips_failed) {
        return false; /* the failed entries come last */
    }
    count->at = *key;
    count->has_at = true;
    if (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
        count_failed(count, key);
    } else if (key->kind != REDOUBT__OUTBOX_KIND__OUTBOX_READ) {
        count_due(count, entry);
    }
    return count->code == OK && ++count->n_page < PAGE;
}

/* An entry keeps its key until it is acknowledged, so separate views miss no older change. The
 * exception is a link that is removed during the count, and its replica is going to be deleted. */
static enum errc count_page(void *arg, struct view *view, bool *ret_has_more) {
    struct count *count = arg;

    count->view = view;
    count->n_page = 0;
    const enum errc code =
        view_each_outbox(view, count->peer, count->has_at ? &count->at : NULL, count_entry, count);

    *ret_has_more = count->n_page >= PAGE;
    return code == OK ? count->code : code;
}

static enum errc find_watermark(struct sender *sender, struct wire_complete *ret) {
    const struct job_host *host = sender->host;
    const unsigned version = peer_regions_version(host->regions);
    const int64_t current_ms = world_wall_ms(host->world);
    struct count count = {.peer = sender->peer,
                          .skips_failed = sender->tried_version == version,
                          .oldest_ms = INT64_MAX};
    enum errc code = node_confirm_leading(host->node, host->world);

    code = code == OK ? job_scan(sender->job, PAGE_PAUSE_MS, count_page, &count) : code;
    if (code == OK) {
        sender->tried_version = count.has_untried ? 0 : version;
        ret->waiting = count.waiting;
        ret->complete_ms = count.has_untried               ? 0
                           : count.oldest_ms <= current_ms ? count.oldest_ms - 1
                                                           : current_ms;
    }
    return code;
}

/* ---- The batch ---- */

void watermarks_addresses(const struct node_status *status, char *out) {
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < status->n_members; i++) {
        struct member_address address;
        if (member_address_parse(status->members[i].address, &address) == OK &&
            len + 1 + strlen(address.peer) <= LIMIT_PEER_ADDRESSES) {
            len += (size_t)snprintf(out + len, LIMIT_PEER_ADDRESSES + 1 - len, "%s%s",
                                    len > 0 ? "," : "", address.peer);
        }
    }
}

static void write_addresses(const struct node *node, struct buf *out) {
    Redoubt__WireBatch more = REDOUBT__WIRE_BATCH__INIT;
    char addresses[LIMIT_PEER_ADDRESSES + 1];
    struct node_status status;

    node_status(node, &status);
    watermarks_addresses(&status, addresses);
    if (addresses[0] != '\0') {
        more.addresses = addresses;
        (void)wire_append(out, &more.base);
    }
}

static bool wants_groups(const struct sender *sender) {
    const struct job_host *host = sender->host;

    return !sender->knows_groups && host->shares_identities &&
           !peer_regions_is_isolated(host->regions, sender->peer);
}

/* Returns an owned call, or NULL. While the links to the peer may be untrue, it has no watermark.
 */
static struct peer_call *new_call(const struct sender *sender,
                                  const struct wire_complete *complete) {
    const struct wire_complete nothing = {.complete_ms = 0};
    struct peer_call *call = peer_call_to(sender->peer, WIRE_PATH, WIRE_CONTENT_TYPE);
    struct view *view = call != NULL ? view_new(sender->host->engine) : NULL;
    bool is_confirmed = false;
    enum errc code =
        view == NULL ? ERR_NO_MEMORY : view_is_confirmed(view, sender->peer, &is_confirmed);

    if (code == OK) {
        buf_init(&call->body, BODY_MAX);
        wire_write_head(&call->body, sender->host->region, sender->peer,
                        is_confirmed ? complete : &nothing);
        code = standing_write(view, sender->peer, &call->body);
        write_addresses(sender->host->node, &call->body);
        if (wants_groups(sender)) {
            group_discovery_ask(&call->body);
        }
    }
    view_free(view);
    if (code != OK || call->body.failed) {
        peer_call_free(call);
        return NULL;
    }
    return call;
}

/* ---- The response ---- */

/* An outage that the shipper has reported stays as it is, because the shipper retries sooner. */
static void report_outage(struct sender *sender, const struct peer_call *call) {
    const bool is_refusal = call->code == OK && call->status >= 400 && call->status < 500;
    char refusal[SHIP_ERROR + 1];
    struct ship_state state;

    sender->away_ms = doubled(sender->away_ms, LIMIT_WATERMARKS_BUSY_MS, LIMIT_WATERMARKS_IDLE_MS);
    ship_board_read(sender->board, sender->peer, &state);
    if (state.outage != OUTAGE_NONE && state.retry_at_ms != sender->told_retry_ms) {
        return;
    }
    sender->told_retry_ms = job_now_ms(sender->job) + sender->away_ms;
    peer_call_refusal(call, refusal, sizeof(refusal));
    ship_board_fail(sender->board, sender->peer, is_refusal ? OUTAGE_REFUSED : OUTAGE_UNREACHABLE,
                    call->code == OK ? refusal : call->error, world_wall_ms(sender->host->world),
                    sender->told_retry_ms);
    metric_set_at(METRIC_SHIP_OUTAGE, metrics_place(METRIC_BY_REGION, sender->peer), 1);
}

static void end_outage(struct sender *sender) {
    if (sender->away_ms != 0) {
        sender->away_ms = 0;
        ship_board_restore(sender->board, sender->peer);
        metric_set_at(METRIC_SHIP_OUTAGE, metrics_place(METRIC_BY_REGION, sender->peer), 0);
    }
}

/* If the command is lost, the next response has the same news. */
static void record_response(const struct sender *sender, const struct buf *response) {
    struct view *view = view_new(sender->host->engine);
    struct proposal *proposal =
        view == NULL ? NULL
                     : standing_heard(view, sender->peer, response->data, response->len,
                                      world_wall_ms(sender->host->world));

    view_free(view);
    (void)job_propose_all(sender->job, &proposal, proposal != NULL ? 1 : 0);
    proposal_free(proposal);
}

/* The response may reveal that this region has lost data. It is therefore stored before
 * groups_named_cb runs, because that callback can allow the region to serve. */
static void take_response(struct sender *sender, const struct buf *response) {
    const struct job_host *host = sender->host;
    char names[REGION_LIST] = "";
    const bool is_answer =
        wants_groups(sender) && group_discovery_join(sender->job, response, names);

    record_response(sender, response);
    sender->knows_groups |= is_answer;
    if (is_answer && host->groups_named_cb != NULL && job_may_continue(sender->job)) {
        host->groups_named_cb(host->groups_named_arg, sender->peer, names);
    }
}

/* ---- The job ---- */

/* A new region cannot record a response before its first command, so it must ask again soon. */
static bool is_confirmed(const struct sender *sender) {
    struct view *view = view_new(sender->host->engine);
    unsigned level = 0;
    bool is = false;

    if (view != NULL && view_level(view, &level) == OK && level > 0 &&
        view_is_confirmed(view, sender->peer, &is) != OK) {
        is = false;
    }
    view_free(view);
    return is;
}

/* Sends one batch, and returns the delay before the next one. A peer that is away gets no
 * watermark, and neither does a peer that has not confirmed this region's incarnation. */
static unsigned send_batch(struct sender *sender) {
    const bool was_away = sender->away_ms != 0;
    const bool is_hello = !was_away && !is_confirmed(sender);
    struct wire_complete complete = {.complete_ms = 0};
    unsigned rest_ms = LIMIT_WATERMARKS_IDLE_MS;

    sender->hello_ms = is_hello ? doubled(sender->hello_ms, HELLO_MS, LIMIT_WATERMARKS_BUSY_MS) : 0;
    if (!was_away && !is_hello && find_watermark(sender, &complete) != OK) {
        return LIMIT_WATERMARKS_BUSY_MS;
    }
    struct peer_call *call = new_call(sender, &complete);

    if (call == NULL || !job_call(sender->job, &call, 1) || call->code == ERR_BUSY ||
        call->code == ERR_INVALID_PARAMETER) {
        /* The peer was not reached for a reason of this node, so the call shows no outage. */
    } else if (!peer_call_has_succeeded(call)) {
        report_outage(sender, call);
        rest_ms = sender->away_ms;
    } else {
        end_outage(sender);
        take_response(sender, &call->response);
        rest_ms = is_hello               ? sender->hello_ms
                  : was_away             ? 0
                  : complete.waiting > 0 ? LIMIT_WATERMARKS_BUSY_MS
                                         : LIMIT_WATERMARKS_IDLE_MS;
    }
    peer_call_free(call);
    return rest_ms;
}

/* Waits for up to `ms`. A change shortens the wait to a second, unless the peer is away. After a
 * jump of the clock the wait ends, because the last watermark makes the replicas look outdated. */
static bool rest(struct sender *sender, unsigned ms) {
    struct job *job = sender->job;
    uint64_t due_ms = job_now_ms(job) + ms;
    bool awaits_change = sender->away_ms == 0;

    for (uint64_t now_ms = job_now_ms(job);
         now_ms < due_ms && sender->shift_ms == world_shift_ms(sender->host->world);
         now_ms = job_now_ms(job)) {
        const enum job_wakeup wakeup =
            (awaits_change ? job_sleep : job_pause)(job, due_ms - now_ms);

        if (wakeup == JOB_OVER) {
            return false;
        }
        if (wakeup == JOB_HURRIED && sender->away_ms + sender->hello_ms > 0) {
            /* The peer may need another moment, so its retry delay starts small again. */
            sender->away_ms = sender->away_ms != 0 ? HELLO_MS : 0;
            break;
        }
        if (wakeup == JOB_WOKEN) {
            const uint64_t soon_ms = job_now_ms(job) + LIMIT_WATERMARKS_BUSY_MS;

            due_ms = soon_ms < due_ms ? soon_ms : due_ms;
            awaits_change = false;
        }
    }
    return job_sleep(job, 0); /* the next batch covers the changes that were reported until now */
}

void watermarks_job(struct job *job, void *board) {
    struct sender sender = {
        .job = job, .host = job_host(job), .peer = job_peer(job), .board = board};

    do {
        sender.shift_ms = world_shift_ms(sender.host->world);
    } while (rest(&sender, send_batch(&sender)));
    end_outage(&sender); /* the next leader finds out for itself */
}

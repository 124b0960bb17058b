#include "rotation/promotion_check.h"

#include "base/log.h"
#include "model/json_struct.h"
#include "storage/lives.h"

#include <stdio.h>
#include <string.h>

enum {
    /* No other rotation begins during a question, so the timeout is short and a failure is kept. */
    ASK_MS = LIMIT_PEER_CONNECT_MS,
    SILENCE_VALID_MS = 60 * 1000,
    TRIES = 3, /* enough to outlast an election in the other region */
    ANSWER_VALID_MS = 5000,
};

struct answer {
    char notices[sizeof("waiting")];
};

#define SELF struct answer
static const struct json_member answer_members[] = {{"notices", MEMBER_TEXT, NEEDED(notices)}};
static const struct json_struct answer_json = JSON_STRUCT(answer_members);
#undef SELF

/* The table can be full only if it has regions that were removed. It then begins afresh. */
static struct promotion_peer *find_peer(struct promotion_check *check, const char *region) {
    for (size_t i = 0; i < check->n_peers; i++) {
        if (strcmp(check->peers[i].region, region) == 0) {
            return &check->peers[i];
        }
    }
    check->n_peers %= ARRAY_LEN(check->peers);
    struct promotion_peer *peer = &check->peers[check->n_peers++];

    *peer = (struct promotion_peer){.failures = 0};
    (void)snprintf(peer->region, sizeof(peer->region), "%s", region);
    return peer;
}

static void report_wait(struct promotion_peer *peer, const char *reason) {
    if (peer->reported != reason) {
        LOG_WARN("rotation.awaits_region", F_STR("region", peer->region), F_STR("reason", reason));
    }
    peer->reported = reason;
}

static bool awaits(struct promotion_check *check, const struct view *view, const char *region) {
    struct promotion_peer *peer = find_peer(check, region);
    const int64_t age_ms = world_wall_ms(check->world) - peer->cleared_ms;
    bool is_confirmed = false;

    if (age_ms >= 0 && age_ms < peer->valid_ms) {
        return false;
    }
    /* The job WATERMARKS goes on calling an unconfirmed region, unless that region is paused. */
    peer->is_wanted = peer_regions_is_paused(check->regions, region) ||
                      (view_is_confirmed(view, region, &is_confirmed) == OK && is_confirmed);
    if (!peer->is_wanted) {
        report_wait(peer, "it has not confirmed its replicas since this region started, and may "
                          "have promoted them. If it is lost, use `redoubt region pause`");
    }
    return true;
}

/* A promotion in AWS or in an isolated region pauses no rotation. */
bool promotion_check_holds(struct promotion_check *check, const struct view *view,
                           const char *account, const char *name) {
    struct view_links links;
    bool is_held = false;

    if (check->regions == NULL) {
        return false;
    }
    if (view_links(view, account, name, &links) != OK) {
        return true;
    }
    for (size_t i = 0; i < links.n; i++) {
        const char *region = links.items[i]->region;

        is_held |= peer_regions_trust(check->regions, region) && awaits(check, view, region);
    }
    view_links_free(&links);
    return is_held;
}

/* Returns the time for which the outcome of the call lets rotations go on, or 0. */
static int64_t take_answer(struct promotion_peer *peer, const struct peer_call *call) {
    struct answer answer;
    struct err unused;

    if (!peer_call_has_succeeded(call) ||
        json_struct_read(&answer_json, call->response.data, call->response.len, &answer, &unused) !=
            OK) {
        peer->failures += peer->failures < TRIES ? 1 : 0;
        return peer->failures == TRIES ? SILENCE_VALID_MS : 0;
    }
    peer->failures = 0;
    if (strcmp(answer.notices, "none") == 0) {
        return ANSWER_VALID_MS;
    }
    report_wait(peer, "it has not delivered all notices yet, and one may report a promotion");
    return 0;
}

bool promotion_check_ask(struct promotion_check *check, struct job *job) {
    struct peer_call *calls[LIMIT_PEERS] = {NULL};
    bool has_calls = false;
    bool has_cleared = false;

    for (size_t i = 0; i < check->n_peers; i++) {
        struct promotion_peer *peer = &check->peers[i];

        if (peer->is_wanted) {
            calls[i] = peer_call_to(peer->region, "/v1/promotions/notices", "application/json");
        }
        if (calls[i] != NULL) {
            buf_append_str(&calls[i]->body, "{}");
            calls[i]->timeout_ms = ASK_MS;
            has_calls = true;
        }
        peer->is_wanted = false;
    }
    const bool has_asked = has_calls && job_call(job, calls, check->n_peers);

    for (size_t i = 0; i < check->n_peers; i++) {
        struct promotion_peer *peer = &check->peers[i];

        if (has_asked && calls[i] != NULL) {
            peer->cleared_ms = world_wall_ms(check->world);
            peer->valid_ms = take_answer(peer, calls[i]);
            peer->reported = peer->valid_ms == 0 ? peer->reported : NULL;
            has_cleared = has_cleared || peer->valid_ms > 0;
        }
        peer_call_free(calls[i]);
    }
    return has_cleared;
}

/* Routes a change of identities to their home region. While the home moves, the node that has the
 * client's connection repeats the routing, as it does during an election. If the home is away, a
 * deactivation of an access key runs in this region instead. */
#include "api/iam/iam_shapes.h"
#include "api/identity_home.h"
#include "api/pipeline/request_state.h"
#include "api/routing/request_majority.h"
#include "api/serving/currency.h"
#include "base/metrics.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

#include <string.h>

enum { BALANCER_NOTICES_MS = 2000 }; /* a balancer needs a few health checks */

static bool is_signed_for_this_region(const struct request *request) {
    struct sigv4_request view;
    struct sigv4_claim claim;
    struct err ignored;

    wire_signed(request->http, &view);
    return sigv4_parse(&view, &claim, &ignored) == OK &&
           strcmp(claim.region, request->service->region) == 0;
}

/* Only one node routes a request to the home: the first node that receives it. For a signed
 * administrative request, that is the first node of the region that it is signed for. */
static bool is_first_node(const struct request *request) {
    if (request->task == NULL) {
        return request->from == FROM_CLIENT;
    }
    return request->task->via == VIA_SOCKET ||
           (request->task->via == VIA_SIGNATURE && is_signed_for_this_region(request));
}

/* The caller of an IAM request is not authenticated yet. The result only chooses the route. */
static bool asks_deactivation(struct request *request) {
    struct iam_request in = {.user = NULL};
    struct err ignored = {.code = OK};
    const struct op *update = op_find(AWS_IAM, "UpdateAccessKey");
    enum errc code = ERR_MALFORMED;

    if (request->op == update) {
        code = wire_decode(&request->wire, request->http, update->in, &quotas_default,
                           &request->arena, &in, &ignored);
    } else if (request->task != NULL && strcmp(request->op->name, "ChangeIdentities") == 0 &&
               strcmp(*shape_member(request->op->in, request->in, "how"), update->name) == 0) {
        const char *document = *shape_member(request->op->in, request->in, "document");

        code = shape_decode(update->in, (const uint8_t *)document, strlen(document),
                            &quotas_default, &request->arena, &in, &ignored);
    }
    return code == OK && strcmp(in.status, "Inactive") == 0;
}

static bool is_cut_off_from_home(const struct request *request) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct currency *currency = request->service->currency;
    struct view *view = currency_has_cut(currency) ? view_new(request->service->engine) : NULL;

    if (view == NULL) {
        return false;
    }
    const bool is_cut_off = view_identity_group(view, &groups) == OK && groups != NULL &&
                            currency_is_cut_off(currency, groups->items[0]);

    view_free(view);
    return is_cut_off;
}

enum errc request_find_home(struct request *request) {
    struct identity_home home;
    const enum errc code = identity_home_find(request->service, &home);

    request->route = route_here();
    if (code != OK || request->skips_home) {
        return code;
    }
    if (request->task == NULL && is_cut_off_from_home(request) && !asks_deactivation(request)) {
        return err_set(&request->err, ERR_UNAVAILABLE,
                       "Identities are managed in the home region %s, and %s cannot reach %s. "
                       "Nothing was changed. Try again, or call another region.",
                       home.region[0] != '\0' ? home.region : request->service->region,
                       request->service->region,
                       home.region[0] != '\0' ? "that region or a majority"
                                              : "a majority of the regions");
    }
    if (home.region[0] == '\0' && !home.is_moving) {
        request->is_deactivation = home.is_grouped && asks_deactivation(request);
        return OK;
    }
    if (!is_first_node(request)) {
        const bool runs_here =
            !home.is_moved || (request->from == FROM_NODE && asks_deactivation(request));

        request->skips_home = runs_here && home.is_grouped;
        return runs_here ? OK : identity_home_is_moving(&home, &request->err);
    }
    if (request->home_until_ms == 0) {
        request->is_deactivation = home.keeps_deactivations && asks_deactivation(request);
        request->home_until_ms =
            world_mono_ms(request->service->world) +
            (request->is_deactivation ? DEACTIVATION_MS : LIMIT_ELECTION_WAIT_MS);
    }
    if (home.is_moving) {
        return identity_home_is_moving(&home, &request->err);
    }
    request->route = route_to_region(ROUTE_HOME, home.region);
    return OK;
}

enum errc request_depend_on_home(struct request *request) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(request->service->engine);
    const enum errc code = view != NULL ? view_identity_group(view, &groups) : ERR_NO_MEMORY;

    view_free(view);
    request->dependencies = NULL;
    if (code != OK || groups == NULL || groups->items[0]->is_leaving || request->skips_home) {
        return code;
    }
    return group_role(groups->items[0], groups->region, NULL) == GROUP_PRIMARY
               ? request_depend_on(request, groups->items[0], IDENTITY_GROUP)
               : identity_home_is_moving(&(struct identity_home){.is_grouped = true},
                                         &request->err);
}

/* Returns true if a change was never sent, because the home that this region knows is down. A
 * failover may be about to replace that home. */
static bool has_missed_home(const struct request *request) {
    struct identity_home home;

    return request->route.kind == ROUTE_HOME && request->call != NULL && !request->waiter.is_out &&
           request->call->code != OK && request->call->is_unsent && !request->is_deactivation &&
           identity_home_find(request->service, &home) == OK && home.is_grouped;
}

/* Returns the response that the home or the leader has given if its status begins with `status`. */
static const struct buf *relayed(const struct request *request, const char *status) {
    return request->code == OK && request->call != NULL && peer_call_relays(request->call, status)
               ? &request->call->response
               : NULL;
}

static bool was_refused_by_move(const struct request *request) {
    const size_t len = strlen(DIRECTORY_IS_MOVING);
    const struct buf *response = relayed(request, "HTTP/1.1 503 ");

    return response != NULL
               ? memmem(response->data, response->len, DIRECTORY_IS_MOVING, len) != NULL
               : request->code == ERR_UNAVAILABLE &&
                     strncmp(request->err.message, DIRECTORY_IS_MOVING, len) == 0;
}

/* A deactivation may be repeated, so an unknown outcome at the home counts as a failure. */
static bool has_home_failed(const struct request *request) {
    return request->step == AT_RECORD && route_leaves_region(&request->route) &&
           !request->waiter.is_out &&
           (relayed(request, "HTTP/1.1 5") != NULL ||
            (request->code != OK && errc_http_status(request->code) >= 500));
}

bool request_retries_home(struct request *request) {
    if ((request->code == OK && request->call == NULL) || request->op == NULL ||
        request->op->class != OP_WRITE || request->skips_home || request->op->rest.skips_home ||
        (request->task != NULL ? request->task->site != RUNS_AT_HOME || !request->task->is_admitted
                               : aws_services[request->wire.service].is_regional) ||
        !is_first_node(request)) {
        return false;
    }
    const uint64_t now_ms = world_mono_ms(request->service->world);
    const bool is_moving = was_refused_by_move(request) || has_missed_home(request);

    if (!is_moving || (request->home_until_ms != 0 && now_ms >= request->home_until_ms)) {
        if (!request->is_deactivation || !(is_moving || has_home_failed(request))) {
            return false;
        }
        request->skips_home = true;
    }
    if (request->home_until_ms == 0) {
        request->home_until_ms = now_ms + LIMIT_ELECTION_WAIT_MS;
    }
    request_forget_attempt(request);
    request->code = OK;
    request->search_until_ms = 0;
    if (request->task != NULL) {
        request->task->is_relayed = false;
    }
    waiter_stop_timer(&request->waiter); /* home_until_ms bounds the attempts instead */
    return true;
}

/* A deactivation that only this region has stored leaves the key usable in the other members, so
 * the client must retry through the balancer. The success stands if this region has not been
 * current for several seconds, because a balancer that still uses it has no better member. */
void request_doubt_deactivation(struct request *request) {
    const bool is_done =
        request->code == OK && (request->call == NULL || relayed(request, "HTTP/1.1 200 ") != NULL);
    /* The event loop has a coarser clock, so a wait of full length can end a little early. */
    const uint64_t full_wait_us = (uint64_t)DEACTIVATION_MS * 900;
    const bool is_local =
        request->skips_home || metric_clock_us() - request->start_us >= full_wait_us;

    if (is_done && is_local && exchange_is_balanced(request->waiter.exchange) &&
        currency_lapse_ms(request->service->currency) < BALANCER_NOTICES_MS + DEACTIVATION_MS) {
        request->code = err_set(&request->err, ERR_OUTCOME_UNKNOWN,
                                "The access key is inactive in %s, but the other regions have not "
                                "confirmed that. Try again.",
                                request->service->region);
    }
    if (request->code == ERR_OUTCOME_UNKNOWN || relayed(request, "HTTP/1.1 5") != NULL) {
        exchange_close_after(request->waiter.exchange);
    }
}

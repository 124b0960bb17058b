#include "api/routing/request_groups.h"

#include "api/access/authenticate.h"
#include "api/access/signer.h"
#include "api/pipeline/request_serving.h"
#include "api/response.h"
#include "api/routing/request_coverage.h"
#include "api/routing/request_current.h"
#include "api/routing/request_kms.h"
#include "api/routing/request_majority.h"
#include "api/routing/request_member.h"
#include "api/serving/currency.h"
#include "base/bytes.h"
#include "base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define OUTCOME_RETRY "retry"

enum {
    /* A write waits this long for a primary. A change of the primary can include an election, and
     * the wait must end before a node that has forwarded the write gives up. */
    PRIMARY_WAIT_MS = LIMIT_ELECTION_WAIT_MS + 3000,
    /* An automatic failover can take 10 s. Only the node that has the client's connection can wait
     * so long. The longest wait and a commit end before the 30 s after which SDKs give up. */
    FAILOVER_WAIT_MS = 15000,
    /* A member waits this long for its copy of a write. The time includes one lost page, which the
     * primary sends again with its next heartbeat. */
    COPY_WAIT_MS = LIMIT_GROUP_HEARTBEAT_MS + 2000,
    COPY_POLL_MS = 4,
};

static uint64_t mono_ms(const struct request *request) {
    return world_mono_ms(request->service->world);
}

/* --- requests that are signed for another member --- */

enum errc request_find_member(struct request *request, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum aws_service_id service = request->wire.service;

    request->signed_region = NULL;
    if ((!aws_service_has_secrets(service) && service != AWS_STS && service != AWS_KMS) ||
        strcmp(region, request->service->region) == 0) {
        return OK;
    }
    struct view *view = view_new(request->service->engine);
    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    const enum errc code = view_groups(view, &groups);
    view_free(view);
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        if (service == AWS_KMS && !config->owns_keys) {
            continue;
        }
        if (group_keeps_name(config, region) ||
            (group_find_member(config, region) != NULL &&
             peer_regions_know(request->service->regions, region))) {
            if (service == AWS_STS) { /* every region serves STS, whichever region is signed for */
                request->is_in_group = true;
                return OK;
            }
            request->signed_region = arena_strdup(&request->arena, region);
            return request->signed_region != NULL ? OK : ERR_NO_MEMORY;
        }
    }
    return code;
}

/* A region whose name a group has kept need not be a peer any more. */
static bool may_ask_member(const struct request *request) {
    struct peer_regions *regions = request->service->regions;

    return request->service->forward && request->from == FROM_CLIENT &&
           !request->has_asked_member && peer_regions_know(regions, request->signed_region) &&
           !peer_regions_have_cloud(regions, request->signed_region);
}

static enum step_result forward_to_member(struct request *request, struct route route) {
    request->has_asked_member = true;
    return request_forward(request, route);
}

static enum step_result ask_member(struct request *request, enum route_kind kind) {
    return forward_to_member(request, route_to_region(kind, request->signed_region));
}

/* The signed region may know credentials that this region does not know yet. It may also be behind,
 * and must not revive revoked credentials, so it compares `refused_at` with its own position.
 * That comparison misses a deactivation without a majority, and identities that are not a group.
 * The region is therefore not asked about an access key that this region knows to be revoked. */
enum step_result request_member_authenticated(struct request *request, enum errc code,
                                              const char *access_key_id,
                                              const struct directory_position *refused_at) {
    if (code == OK) {
        return request_next(request, AT_PLACE);
    }
    if (!may_ask_member(request) || signer_is_revoked(request->service->engine, access_key_id)) {
        return request_refuse_caller(request, code, access_key_id);
    }
    struct route route = route_to_region(ROUTE_REGION, request->signed_region);

    route.refused_at = *refused_at;
    return forward_to_member(request, route);
}

static enum step_result not_covered(struct request *request) {
    if (may_ask_member(request)) {
        return ask_member(request, ROUTE_REGION);
    }
    if (request_is_for_primary(request)) {
        return request_fail(request, ERR_NOT_PRIMARY);
    }
    request->has_lost_region = request_names_former_member(request, request->signed_region);
    return request_fail(request, request->has_asked_member || request->from != FROM_CLIENT
                                     ? ERR_REGION_UNREACHABLE
                                     : authenticate_wrong_region(request->signed_region,
                                                                 request->service->test != NULL,
                                                                 &request->err));
}

enum step_result step_place(struct request *request) {
    enum coverage coverage = COVERAGE_NONE;
    enum errc code = request_decode(request);

    if (code != OK) { /* the signed region may have other quotas */
        return may_ask_member(request) ? ask_member(request, ROUTE_REGION)
                                       : request_fail(request, code);
    }
    const bool is_current = request->is_confirmed || request->context.stale ||
                            node_read_barrier(request->service->node) == OK;
    struct view *view = view_new(request->service->engine);
    if (view == NULL) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    code = request_coverage(request, view, &coverage);
    view_free(view);
    if (code != OK) {
        return request_fail(request, code);
    }
    if (coverage == COVERAGE_NONE) {
        return not_covered(request);
    }
    if (request->op->is_watch) {
        coverage = COVERAGE_FULL; /* a secret that arrives later is a change like any other */
    }
    if (coverage != COVERAGE_FULL && request->op->service != AWS_KMS &&
        request_is_current(request)) {
        coverage = COVERAGE_FULL; /* the primary answers, so the signed region is not needed */
    }
    if (coverage != COVERAGE_FULL && may_ask_member(request) &&
        currency_is_silent(request->service->currency, request->signed_region)) {
        request->has_asked_member = true; /* the call would only time out */
    }
    /* A node that lags may lack a secret that a client has just written through this region. The
     * signed region could then answer with an older state. */
    if (coverage == COVERAGE_LACKING && may_ask_member(request) && !is_current) {
        request->is_placing = true;
        waiter_read(&request->waiter);
        return request_wait(request, AT_AWAIT_READ);
    }
    if (coverage != COVERAGE_FULL && may_ask_member(request)) {
        return ask_member(request, ROUTE_REGION_OR_HERE);
    }
    request->is_in_group = true;
    return request_next(request, AT_THROTTLE);
}

static bool has_status(const struct buf *response, const char *status) {
    static const char version[] = "HTTP/1.1 ";

    return response->len >= strlen(version) + strlen(status) &&
           memcmp(response->data + strlen(version), status, strlen(status)) == 0;
}

static bool is_refusal_with(const struct buf *response, const char *text) {
    return !has_status(response, "200") &&
           memmem(response->data, response->len, text, strlen(text)) != NULL;
}

static bool refuses_time(const struct buf *response) {
    return is_refusal_with(response, "Signature expired: ") ||
           is_refusal_with(response, "Signature not yet current: ");
}

/* A request that this region has refused gets that refusal if the signed region is down, or has not
 * looked at the credentials because of its clock. If this region has verified the signature, the
 * other region's refusal of it must also come from a wrong clock. */
bool request_member_is_silent(const struct request *request) {
    const struct peer_call *call = request->call;

    if (request->route.kind == ROUTE_REGION_OR_HERE) {
        return call->code != OK || call->status != 200 || has_status(&call->response, "503") ||
               is_refusal_with(&call->response, "InvalidSignatureException");
    }
    return request->route.kind == ROUTE_REGION && request->signed_region != NULL &&
           !request->is_decoded &&
           (call->code == OK ? refuses_time(&call->response)
                             : call->code == ERR_REGION_UNREACHABLE && call->is_unsent);
}

enum step_result request_stand_in(struct request *request) {
    request_forget_attempt(request);
    return request_next(request, AT_AUTHENTICATE);
}

/* Holds a read whose data will arrive soon. After a failover, a member does not serve the secrets
 * that changed last until the new primary has sent them again. That usually takes one round trip.
 * An identity provider's keys or a CRL can take a second, and SDKs use up their retries in half
 * that time. A stale read never waits. */
bool request_awaits_state(struct request *request, enum errc code) {
    if ((code != ERR_UNAVAILABLE && code != ERR_IDP_COMMUNICATION) ||
        !request->context.awaits_arrival || request->context.stale) {
        return false;
    }
    if (request->copy_until_ms == 0) {
        request->copy_until_ms = mono_ms(request) + COPY_WAIT_MS;
    }
    return mono_ms(request) < request->copy_until_ms;
}

/* --- finding the primary --- */

enum step_result request_await_primary(struct request *request) {
    request_forget_attempt(request);
    if (request->primary_until_ms == 0) {
        const bool waits_longer = request->has_automatic_failover && request->from == FROM_CLIENT;

        request->primary_until_ms =
            mono_ms(request) + (waits_longer ? FAILOVER_WAIT_MS : PRIMARY_WAIT_MS);
    }
    if (request_is_for_primary(request) || mono_ms(request) >= request->primary_until_ms ||
        !exchange_is_connected(request->waiter.exchange)) {
        return request_fail(request, request->op->service == AWS_KMS
                                         ? request_kms_refuse_late(request)
                                         : ERR_NOT_PRIMARY);
    }
    request->search_until_ms = 0;
    request->is_confirmed = false;
    waiter_stop_timer(&request->waiter); /* each attempt gets the full time for its commit */
    return request_pause(request, request->op->class == OP_WRITE ? AT_PREPARE : AT_BARRIER);
}

enum step_result request_leave_region(struct request *request, const Redoubt__Group *group,
                                      enum group_role role) {
    if (role != GROUP_OUTSIDE && currency_is_cut_off(request->service->currency, group)) {
        return request_fail(request, request_refuse_cut_off(request));
    }
    if (role == GROUP_FOLLOWER && !request_is_for_primary(request)) {
        request->group_id = group->id;
        return request_forward(request, route_to_region(ROUTE_PRIMARY, group->promised->region));
    }
    /* A secret that has just left its group belongs to the signed region again. */
    return role == GROUP_OUTSIDE ? request_fail(request, ERR_NOT_PRIMARY)
                                 : request_await_primary(request);
}

bool request_is_refused_here(struct request *request, enum errc code, enum step_result *ret) {
    const Redoubt__Secret *secret = request->context.lacks_version;
    struct group_lookup lookup = {.role = GROUP_OUTSIDE};

    if (secret == NULL || errc_http_status(code) >= 500 || request->context.stale ||
        request->consistency == CONSISTENCY_LOCAL ||
        (request->op->each != NULL && code != ERR_PARAMETER_NOT_FOUND)) {
        return true;
    }
    struct view *view = view_new(request->service->engine);

    code = view != NULL ? view_group_of(view, request->context.account, secret->name, &lookup)
                        : ERR_NO_MEMORY;
    view_free(view);
    const bool is_here =
        code == OK && (lookup.role == GROUP_PRIMARY || lookup.role == GROUP_OUTSIDE);

    if (code != OK) {
        *ret = request_fail(request, code);
    } else if (!is_here) {
        request_forget_attempt(request);
        request->has_automatic_failover = lookup.group->config->is_automatic;
        *ret = request_leave_region(request, lookup.group, lookup.role);
    }
    group_lookup_fini(&lookup);
    return is_here;
}

bool request_is_written_here(struct request *request, enum step_result *ret) {
    if (request->op->service != AWS_SECRETSMANAGER && request->op->service != AWS_KMS) {
        const enum errc at_home =
            request_changes_identities(request) ? request_depend_on_home(request) : OK;

        *ret = at_home == OK ? STEP_MORE : request_fail(request, at_home);
        return at_home == OK;
    }
    struct view *view = view_new(request->service->engine);
    struct group_lookup lookup = {.role = GROUP_OUTSIDE};
    enum errc code = view != NULL
                         ? request_group_of_write(request, view, &lookup, &request->secret_name)
                         : ERR_NO_MEMORY;

    request->dependencies = NULL;
    if (code == OK && lookup.role == GROUP_PRIMARY) {
        code = currency_is_cut_off(request->service->currency, lookup.group)
                   ? request_refuse_cut_off(request)
                   : request_depend_on(request, lookup.group, request->secret_name);
    }
    const bool needs_group = request->signed_region != NULL || request->origin.is_for_primary;
    const bool is_here = code == OK && (lookup.role == GROUP_PRIMARY ||
                                        (lookup.role == GROUP_OUTSIDE && !needs_group));

    if (view != NULL) {
        view_free(view);
    }
    request->is_in_group = request->is_in_group || lookup.group != NULL;
    request->has_automatic_failover = lookup.group != NULL && lookup.group->config->is_automatic;
    if (!is_here) {
        *ret = code != OK ? request_fail(request, code)
                          : request_leave_region(request, lookup.group, lookup.role);
    }
    group_lookup_fini(&lookup);
    return is_here;
}

bool request_primary_is_lost(const struct request *request) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    struct view *view = view_new(request->service->engine);

    if (view == NULL) {
        return false;
    }
    const Redoubt__Group *group =
        view_groups(view, &groups) == OK ? groups_find_id(groups, request->group_id) : NULL;
    const bool is_replaced = group != NULL &&
                             strcmp(group->promised->region, request->route.region) != 0 &&
                             view_group_log(view, group->id, &log) == OK && log != NULL;
    const Redoubt__GroupPeer *former = is_replaced ? group_peer(log, request->route.region) : NULL;

    view_free(view);
    return is_replaced
               ? former == NULL || group_epoch_compare(former->promised, group->promised) < 0
               : currency_is_cut_off(request->service->currency, group);
}

/* --- the primary's answer --- */

const char *request_group_outcome(const struct request *request, char room[GROUP_OUTCOME]) {
    if (request_missed_primary(request)) {
        return OUTCOME_RETRY;
    }
    if (!request->origin.is_for_primary || request->code != OK || request->proposal == NULL ||
        request->op->class != OP_WRITE || !request->proposal->result->has_group_stamp) {
        return NULL;
    }
    (void)snprintf(room, GROUP_OUTCOME, "%016" PRIx64, request->proposal->result->group_stamp);
    return room;
}

/* The client and the primary's audit trail see the primary's request id, so this region's audit
 * record uses it too. */
static void adopt_request_id(struct request *request) {
    size_t len = 0;
    const char *id = response_header(&request->call->response, "x-amzn-RequestId", &len);

    if (id != NULL && len == UUID_TEXT - 1 && strspn(id, "0123456789abcdef-") == len) {
        memcpy(request->id, id, len);
    }
}

enum step_result request_primary_answered(struct request *request) {
    struct peer_call *call = request->call;
    uint8_t stamp[8];
    size_t len = 0;

    if (call->code == ERR_BUSY) {
        return request_fail(request, ERR_BUSY);
    }
    if (call->code != OK || call->status != 200) {
        const bool is_undone = request->op->class == OP_READ ||
                               (call->code == OK ? call->status < 500 : call->is_unsent);

        return is_undone ? request_await_primary(request)
                         : request_fail(request, ERR_OUTCOME_UNKNOWN);
    }
    const char *outcome = response_header(&call->response, RESPONSE_GROUP_HEADER, &len);

    if (outcome != NULL && len == strlen(OUTCOME_RETRY) &&
        memcmp(outcome, OUTCOME_RETRY, len) == 0) {
        return request_await_primary(request);
    }
    const bool has_stamp = outcome != NULL && len == 2 * sizeof(stamp) &&
                           hex_decode(outcome, len, stamp, sizeof(stamp));

    adopt_request_id(request);
    if (!has_stamp) {
        return request_next(request, AT_RECORD);
    }
    request->group_stamp = get_be64(stamp);
    request->copy_until_ms = mono_ms(request) + COPY_WAIT_MS;
    return request_next(request, AT_AWAIT_COPY);
}

enum copy_state { COPY_AWAITED, COPY_ARRIVED, COPY_FAILED_HERE };

static enum copy_state copy_state_of(const struct request *request) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    AUTO(group_pending_release) Redoubt__GroupPending *pending = NULL;
    struct view *view = view_new(request->service->engine);

    if (view == NULL) {
        return COPY_AWAITED;
    }
    enum errc code = view_group_log(view, request->group_id, &log);
    if (code == OK) {
        code = view_group_pending(view, request->group_id, request->secret_name, &pending);
    }
    view_free(view);
    if (code != OK || log == NULL) {
        return COPY_FAILED_HERE;
    }
    if (log->complete < request->group_stamp) {
        return COPY_AWAITED;
    }
    return pending == NULL ? COPY_ARRIVED : pending->has_failure ? COPY_FAILED_HERE : COPY_AWAITED;
}

/* The primary has committed the write, so the client gets its success even if the copy is late. */
enum step_result step_await_copy(struct request *request) {
    const enum copy_state state = copy_state_of(request);
    /* An automatic group repeats a lost page at once, so a member that is behind waits in vain. */
    const bool is_hopeless = request->has_automatic_failover &&
                             currency_is_behind(request->service->currency, request->group_id);

    if (state == COPY_AWAITED && mono_ms(request) < request->copy_until_ms && !is_hopeless) {
        waiter_stop_timer(&request->waiter); /* copy_until_ms bounds the wait instead */
        waiter_pause(&request->waiter, COPY_POLL_MS);
        return request_wait(request, AT_AWAIT_COPY);
    }
    if (state != COPY_ARRIVED) {
        LOG_WARN("request.copy_late", F_STR("request", request->id),
                 F_STR("op", request->wire.op_name), F_STR("region", request->route.region));
    }
    response_replace_header(&request->call->response, RESPONSE_GROUP_HEADER,
                            state == COPY_ARRIVED ? "" : "x-redoubt-replica: behind\r\n");
    return request_next(request, AT_RECORD);
}

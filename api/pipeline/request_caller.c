/* Implements the pipeline's step AUTHENTICATE. It verifies a request's signature, and determines
 * the caller and the region for which the request was signed. */
#include "api/access/authenticate.h"
#include "api/access/used_keys.h"
#include "api/pipeline/request_serving.h"
#include "api/request_audit.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_member.h"
#include "api/serving/recovery.h"
#include "base/shifted_world.h"
#include "net/test_controls.h"

#include <string.h>

/* The caller of unsigned requests. Its account does not exist. */
static const struct caller nobody = {.kind = CALLER_NOBODY,
                                     .access_key_id = "",
                                     .account = "000000000000",
                                     .arn = "",
                                     .user_id = ""};

bool request_changes_identities(const struct request *request) {
    return !aws_services[request->wire.service].is_regional && request->op->class == OP_WRITE &&
           !request->op->rest.skips_home;
}

/* Returns true for a change of identities that a trusted peer has forwarded to this home region.
 * Its signature names the peer's region, which is accepted. This region still authorizes it. */
static bool is_sent_home(const struct request *request, const struct sigv4_claim *claim) {
    return request->from == FROM_REGION && request->task != NULL &&
           request->task->site == RUNS_AT_HOME && request->service->identity_home != NULL &&
           !peer_regions_is_isolated(request->service->regions, claim->region) &&
           strcmp(claim->region, exchange_peer_region(request->waiter.exchange)) == 0;
}

/* A sealed node cannot verify signatures or use secrets. A forwarding node gets ERR_NOT_LEADER,
 * because another node may lead when it retries. */
static enum errc check_unsealed(const struct request *request) {
    if (serving_verdict(request->service, NULL, STOPS_SIGNED) == NULL) {
        return OK;
    }
    return request->from == FROM_NODE ? ERR_NOT_LEADER : ERR_SEALED;
}

static enum errc check_signature(struct request *request, const struct sigv4_request *view,
                                 const struct sigv4_claim *claim) {
    const struct service *service = request->service;
    const struct signers signers = {.credentials = service->credentials,
                                    .engine = service->engine,
                                    .keyring = service->keyring,
                                    .cache = service->signing_cache,
                                    .clock_shift_ms = world_shift_ms(service->world)};
    enum errc code = authenticate_caller(&signers, aws_services[request->wire.service].name, view,
                                         claim, request->origin.taken_ms, &request->arena,
                                         &request->caller, &request->err);

    if (code != OK && service->test != NULL) {
        code = authenticate_made_up(&signers, atomic_load(&service->test->takes_any_key),
                                    aws_services[request->wire.service].name, claim,
                                    &request->arena, &request->caller, &request->err);
    }
    if (code == OK && request->caller->revision != 0 && !request->caller->is_temporary) {
        used_keys_note(service->used_keys, request->caller->access_key_id, request->wire.service,
                       request->now_ms);
    } else if (code == OK && request->caller->kind == CALLER_ROLE &&
               request->caller->entry != NULL) {
        used_keys_note(service->used_keys, request->caller->entry, request->wire.service,
                       request->now_ms);
    }
    return code;
}

/* Sets request->signed_region or request->route if the request is signed for another region. */
static enum errc check_region(struct request *request, const struct sigv4_claim *claim) {
    const struct service *service = request->service;
    const struct region_rules rules = {.own = service->region,
                                       .regions = service->regions,
                                       .is_test = service->test != NULL,
                                       .forward = service->forward && request->from == FROM_CLIENT};
    enum errc code = request_find_member(request, claim->region);
    char sponsor[REGION_TEXT];
    bool is_forwarded = false;

    if (code != OK || request->signed_region != NULL ||
        !aws_services[request->wire.service].is_regional) {
        return code;
    }
    if (strcmp(claim->region, service->region) != 0 && rules.forward && request->task == NULL &&
        recovery_find_sponsor(service, claim->region, sponsor)) {
        request->route = route_to_region(ROUTE_REGION, sponsor);
        return OK;
    }
    code = authenticate_region(&rules, claim, &is_forwarded, &request->err);
    if (is_forwarded) {
        request->route = route_to_region(ROUTE_REGION, claim->region);
    }
    request->has_lost_region = code != OK && request_names_former_member(request, claim->region);
    return code != OK && request_is_for_primary(request) ? ERR_NOT_PRIMARY : code;
}

/* An incomplete or outdated copy of the identities could refuse or admit a caller wrongly.
 * Administrators are exempt, because they have to repair the region. */
static bool lacks_identities(const struct request *request) {
    return request->task == NULL &&
           serving_verdict(request->service, NULL, LACKS_IDENTITIES) != NULL;
}

/* The operation authenticates its caller itself. */
static enum step_result admit_unsigned(struct request *request) {
    enum errc code = request_changes_identities(request) ? request_find_home(request) : OK;

    if (code == OK && request->route.kind == ROUTE_HOME) {
        return request_next(request, AT_FORWARD);
    }
    code = code == OK ? check_unsealed(request) : code;
    if (code != OK) {
        return request_fail(request, code);
    }
    if (lacks_identities(request)) {
        return request_refuse_caller(request, ERR_UNRECOGNIZED_CLIENT, NULL);
    }
    request->caller = &nobody;
    return request_next(request, AT_THROTTLE);
}

/* Returns true if the member that has forwarded the request does not accept the credentials, and
 * its identities are at least as new as this region's. The credentials must then have been revoked.
 * The credentials file is not replicated, so its keys and their sessions are exempt. */
static bool is_revoked_elsewhere(const struct request *request) {
    const struct caller *caller = request->caller;

    return caller->revision != 0 &&
           (caller->session == NULL || !caller->session->has_parent_fingerprint) &&
           directory_is_at_most(request->service->engine, &request->origin.refused_at);
}

static enum step_result admit_signed(struct request *request, const struct sigv4_request *view,
                                     const struct sigv4_claim *claim) {
    struct directory_position refused_at = {.is_set = false};
    enum errc code = check_unsealed(request);

    code = code == OK ? check_signature(request, view, claim) : code;
    /* The check is repeated, because the credentials may arrive before the position is read. */
    if (code == ERR_UNRECOGNIZED_CLIENT && request->signed_region != NULL) {
        refused_at = directory_position_read(request->service->engine);
        request->err.code = OK;
        code = check_signature(request, view, claim);
    }
    if (code == OK && request->caller->revision != 0 && lacks_identities(request)) {
        return request_refuse_caller(request, ERR_UNRECOGNIZED_CLIENT, NULL);
    }
    if (code == ERR_UNRECOGNIZED_CLIENT && request_has_deleted_key(request, claim)) {
        return request_fail(request, code);
    }
    if (request->signed_region != NULL) {
        return request_member_authenticated(request, code, claim->access_key_id, &refused_at);
    }
    if (code == OK && is_revoked_elsewhere(request)) {
        request->caller = NULL;
        return request_fail(request, ERR_UNRECOGNIZED_CLIENT);
    }
    return code == OK ? request_next(request, AT_THROTTLE)
                      : request_refuse_caller(request, code, claim->access_key_id);
}

enum step_result step_authenticate(struct request *request) {
    struct sigv4_request view;
    UNZEROED struct sigv4_claim claim;
    enum errc code;

    if (request_is_plain(request)) {
        request->caller = &nobody;
        code = request_identify(request);
        return code == OK ? request_next(request, AT_DECODE) : request_fail(request, code);
    }
    if (request->op->is_unsigned) {
        return admit_unsigned(request);
    }
    wire_signed(request->http, &view);
    code = sigv4_parse(&view, &claim, &request->err);
    if (code != OK) {
        return request_fail(request, code);
    }
    request_audit_claim(request, claim.access_key_id);
    if (request->wire.route != NULL) {
        request->context.claimed_region = arena_strdup(&request->arena, claim.region);
    }
    if (!is_sent_home(request, &claim)) {
        code = check_region(request, &claim);
    }
    if (code != OK) {
        return request_fail(request, code);
    }
    if (request->route.kind == ROUTE_REGION) {
        return request_next(request, AT_FORWARD);
    }
    if (request_changes_identities(request)) {
        code = request_find_home(request);
        if (code != OK) {
            return request_fail(request, code);
        }
        if (request->route.kind == ROUTE_HOME) {
            return request_next(request, AT_FORWARD); /* the home region authenticates it */
        }
    }
    return admit_signed(request, &view, &claim);
}

/* The caller was authenticated against the state at the request's arrival. The operation's view may
 * be newer, and may show that the access key had already been revoked. */
enum errc request_authenticate_again(struct request *request, const struct view *state) {
    struct sigv4_request view;
    UNZEROED struct sigv4_claim claim;
    bool may_differ = false;
    enum errc code = signer_may_differ(state, request->caller, &may_differ);

    if (code != OK || !may_differ) {
        return code;
    }
    wire_signed(request->http, &view);
    code = sigv4_parse(&view, &claim, &request->err);
    return code == OK ? check_signature(request, &view, &claim) : code;
}

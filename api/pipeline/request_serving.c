#include "api/pipeline/request_serving.h"

#include "api/access/signer.h"
#include "api/identity_home.h"
#include "api/routing/request_groups.h"
#include "base/metrics.h"

/* The limit counts from the request's arrival. It must allow for a leader election and for the wait
 * for the peers, because an ordinary start of a region needs both. */
enum { HOLD_MS = LIMIT_ELECTION_WAIT_MS + 2 * LIMIT_CONFIRMATION_MS };

bool request_meets_start(const struct request *request) {
    const struct service *service = request->service;

    return world_mono_ms(service->world) < atomic_load(&service->starting_until_ms);
}

/* After ERR_NOT_PRIMARY, the member that has forwarded the request looks for the primary again. */
static enum step_result refuse(struct request *request, const struct obstacle *obstacle,
                               const char *what) {
    const enum errc code = request_is_for_primary(request) ? ERR_NOT_PRIMARY : ERR_UNAVAILABLE;

    return request_fail(request, err_set(&request->err, code,
                                         "%s cannot %s now: %s. Nothing was changed. Try again, or "
                                         "call another region.",
                                         request->service->region, what, obstacle->sentence));
}

bool request_waits_for_regions(const struct request *request) {
    const struct service *service = request->service;

    if (serving_verdict(service, NULL, HOLDS_SECRETS) == NULL) {
        return false;
    }
    const bool may_be_grouped = aws_service_has_secrets(request->op->service) ||
                                (request->op->service == AWS_KMS && service->identity_home != NULL);
    const bool changes_identities = request->task != NULL ? request->task->site == RUNS_AT_HOME
                                                          : request_changes_identities(request);

    return request->op->class == OP_WRITE
               ? service->identity_home != NULL && (may_be_grouped || changes_identities)
               : may_be_grouped && !request->op->stateless && !request->context.stale;
}

enum step_result request_await_regions(struct request *request, enum step step) {
    const struct obstacle *obstacle =
        serving_verdict(request->service, NULL, HOLDS_CLIENTS | HOLDS_SECRETS);
    const bool may_wait =
        metric_clock_us() - request->start_us < HOLD_MS * UINT64_C(1000) &&
        (request->from != FROM_REGION || step != AT_ROUTE || request_meets_start(request));

    return obstacle == NULL || may_wait ? request_pause(request, step)
                                        : refuse(request, obstacle, "serve the request");
}

/* A region that has just taken over the identities becomes current a moment later. A request with
 * an unknown access key waits for that, so that its caller gets a final answer. */
static bool awaits_own_lease(const struct request *request, const struct obstacle *obstacle) {
    struct identity_home home;

    return obstacle->reason == REASON_BEHIND_PRIMARY &&
           metric_clock_us() - request->start_us < LIMIT_CONFIRMATION_MS * UINT64_C(1000) &&
           identity_home_find(request->service, &home) == OK && home.region[0] == '\0';
}

/* Returns the reason why this node may lack a valid access key, or NULL. */
static const struct obstacle *find_doubt(const struct service *service) {
    const struct obstacle *obstacle =
        service->identity_home != NULL
            ? serving_verdict(service, NULL, DOUBTS_CALLERS | LACKS_IDENTITIES)
            : NULL;
    struct node_status status;

    if (obstacle != NULL) {
        return obstacle;
    }
    node_status(service->node, &status);
    return serving_verdict(service, &status, MISSES_WRITES);
}

/* The search is slow, and anybody can send an unknown key. A current node therefore skips it, since
 * its refusal is final anyway. The key of a session is never among the deletions. */
bool request_has_deleted_key(const struct request *request, const struct sigv4_claim *claim) {
    return claim->security_token == NULL && find_doubt(request->service) != NULL &&
           signer_was_deleted_without_record(request->service->engine, claim->access_key_id);
}

enum step_result request_refuse_caller(struct request *request, enum errc code,
                                       const char *access_key_id) {
    const struct service *service = request->service;
    const struct obstacle *obstacle = code == ERR_UNRECOGNIZED_CLIENT ? find_doubt(service) : NULL;

    if (access_key_id != NULL &&
        (obstacle == NULL || signer_is_revoked(service->engine, access_key_id))) {
        return request_fail(request, code);
    }
    request->caller = NULL;
    if (obstacle == NULL || obstacle->reason == REASON_UNCONFIRMED ||
        request_meets_start(request) || awaits_own_lease(request, obstacle)) {
        request->err.code = OK;
        return request_pause(request, AT_AUTHENTICATE);
    }
    return refuse(request, obstacle, "check the credentials");
}

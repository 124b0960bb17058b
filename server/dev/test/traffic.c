#include "server/dev/test/traffic.h"

#include "base/format.h"
#include "server/dev/test/control.h"
#include "server/dev/test/error_rules.h"
#include "server/dev/test/injected_error.h"
#include "server/dev/test/journal.h"

#include <pthread.h>

/* One lock covers both the rules and the journal, so that counts are exact, and the journal has the
 * calls in the order in which the rules saw them. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct error_rules rules;
static struct journal journal;

/* ---- for the front ---- */

void traffic_begin(const struct http_request *request, const char *region, bool is_dead,
                   struct fate *ret) {
    struct api_call *call = api_call_describe(request, region);

    *ret = (struct fate){.effect = FATE_RELAY};
    if (call == NULL) {
        return;
    }
    pthread_mutex_lock(&lock);
    const uint64_t rule = is_dead ? 0 : error_rules_decide(&rules, call, ret);

    ret->journal_id = journal_add(&journal, world_system(), call, ret, rule);
    pthread_mutex_unlock(&lock);
}

static void finish(const struct fate *fate, const struct call_result *result) {
    pthread_mutex_lock(&lock);
    journal_finish(&journal, world_system(), fate->journal_id, result);
    pthread_mutex_unlock(&lock);
}

void traffic_send_error(const struct fate *fate, struct exchange *exchange) {
    struct call_result result = {.outcome = OUTCOME_ANSWERED, .status = fate->error.status};

    (void)format_text(result.error, sizeof(result.error), "%s", fate->error.code);
    world_uuid(world_system(), result.request_id);
    finish(fate, &result);
    injected_error_send(&fate->error, result.request_id, exchange);
}

void traffic_answered(const struct fate *fate, const uint8_t *response, size_t len) {
    struct call_result result;

    call_result_read(response, len, &result);
    if (fate->effect == FATE_DROP_RESPONSE) {
        result.outcome = OUTCOME_RESPONSE_DROPPED;
    }
    finish(fate, &result);
}

void traffic_unanswered(const struct fate *fate, enum traffic_end end) {
    const struct call_result result = {.outcome = end == TRAFFIC_DROPPED ? OUTCOME_REQUEST_DROPPED
                                                  : end == TRAFFIC_REGION_DEAD ? OUTCOME_REGION_DEAD
                                                                               : OUTCOME_BROKEN};

    finish(fate, &result);
}

/* ---- for the control API ---- */

void traffic_reset(void) {
    pthread_mutex_lock(&lock);
    error_rules_clear(&rules);
    journal_clear(&journal);
    pthread_mutex_unlock(&lock);
}

static void list_regions(const struct dev *dev, const char *names[DEV_REGIONS_MAX + 1]) {
    for (size_t i = 0; i < dev->n_serving; i++) {
        names[i] = dev->regions[i].name;
    }
    names[dev->n_serving] = NULL;
}

enum errc traffic_check_rule(const struct dev *dev, json_t *body, struct err *err) {
    AUTO(json_text_release) json_t *ignored = members_copy(NULL);
    const char *regions[DEV_REGIONS_MAX + 1];
    struct error_rules scratch = {.n = 0};
    enum errc code;

    list_regions(dev, regions);
    code = error_rules_command(&scratch, body, regions, world_system(), ignored, err);
    error_rules_clear(&scratch);
    return code;
}

enum errc control_errors(struct control_call *call) {
    const char *regions[DEV_REGIONS_MAX + 1];

    list_regions(call->dev, regions);
    pthread_mutex_lock(&lock);
    const enum errc code =
        error_rules_command(&rules, call->body, regions, world_system(), call->answer, &call->err);
    pthread_mutex_unlock(&lock);
    return code;
}

enum errc control_requests(struct control_call *call) {
    const char *regions[DEV_REGIONS_MAX + 1];

    list_regions(call->dev, regions);
    pthread_mutex_lock(&lock);
    const enum errc code = journal_command(&journal, call->body, regions, call->answer, &call->err);
    pthread_mutex_unlock(&lock);
    return code;
}

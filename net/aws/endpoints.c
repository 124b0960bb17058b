#include "net/aws/endpoints.h"

#include "base/pause.h"
#include "base/world.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "net/aws/endpoint_scouts.h"

#include <stdio.h>
#include <string.h>

enum {
    ENTRY_MAX = LIMIT_REGION_NAME + AWS_PROFILE_URL + 1,
    FIRST_PAUSE_MS = 100,
    DOUBLINGS_MAX = 3,    /* a timeout doubles this often */
    PAUSE_DOUBLINGS = 4,  /* so a pause is at most 1.6 seconds */
    ATTEMPT_MIN_MS = 100, /* a shorter attempt could only replace a useful reason by a timeout */
    REASON = 320,
    HEALTH_MAX = 4096,
};

/* --- the list --- */

static enum errc read_entry(const char *entry, struct endpoint *ret, struct err *err) {
    const size_t label = strcspn(entry, "=:/");
    const char *text = entry[label] == '=' ? entry + label + 1 : entry;
    size_t len = strlen(text);
    struct http_url url;

    *ret = (struct endpoint){.is_labelled = text != entry};
    (void)snprintf(ret->region, sizeof(ret->region), "%.*s", ret->is_labelled ? (int)label : 0,
                   entry);
    while (len > 0 && text[len - 1] == '/') {
        len--;
    }
    if (strchr(text, '@') != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "an endpoint cannot have a user or a password");
    }
    if (ret->is_labelled && (label > LIMIT_REGION_NAME || !region_name_is_valid(ret->region))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the endpoint %.300s must start with a region, as in eu-west-1=https://HOST",
                       entry);
    }
    if (snprintf(ret->url, sizeof(ret->url), "%.*s", (int)len, text) >= (int)sizeof(ret->url) ||
        http_url_read(ret->url, &url, NULL) != OK || url.has_query) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the endpoint %.300s must be https://HOST[:PORT] or http://HOST[:PORT]",
                       entry);
    }
    return OK;
}

static enum errc add_entry(struct endpoints *endpoints, const char *entry, struct err *err) {
    struct endpoint endpoint;
    const enum errc code = read_entry(entry, &endpoint, err);

    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < endpoints->n; i++) {
        if (strcmp(endpoints->all[i].url, endpoint.url) == 0 &&
            strcmp(endpoints->all[i].region, endpoint.region) == 0) {
            return OK;
        }
    }
    if (endpoints->n == ENDPOINTS_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "at most %d endpoints can be given",
                       ENDPOINTS_MAX);
    }
    endpoints->all[endpoints->n++] = endpoint;
    return OK;
}

enum errc endpoints_add(struct endpoints *endpoints, const char *text, struct err *err) {
    static const char separators[] = ", \t\r\n";
    const char *at = text + strspn(text, separators);
    enum errc code =
        *at != '\0' ? OK : err_set(err, ERR_INVALID_PARAMETER, "the list of endpoints is empty");

    while (code == OK && *at != '\0') {
        const size_t len = strcspn(at, separators);
        char entry[ENTRY_MAX + 1];

        if (len > ENTRY_MAX) {
            return err_set(err, ERR_INVALID_PARAMETER, "an endpoint is longer than %d characters",
                           AWS_PROFILE_URL - 1);
        }
        (void)snprintf(entry, sizeof(entry), "%.*s", (int)len, at);
        code = add_entry(endpoints, entry, err);
        at += len + strspn(at + len, separators);
    }
    return code;
}

/* --- failover --- */

struct trying {
    struct endpoints *endpoints;
    const struct endpoints_policy *policy;
    endpoint_attempt_fn *attempt;
    void *arg;
    uint64_t end_ms;
    char reasons[ENDPOINTS_MAX][REASON];
};

static bool is_cancelled(const struct trying *trying) {
    return trying->policy->is_cancelled != NULL && atomic_load(trying->policy->is_cancelled);
}

/* Returns 0 if no further attempt should be made. */
static uint64_t time_left_ms(const struct trying *trying) {
    const uint64_t now_ms = world_mono_ms(world_system());

    return is_cancelled(trying) || now_ms + ATTEMPT_MIN_MS > trying->end_ms
               ? 0
               : trying->end_ms - now_ms;
}

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static unsigned timeout_ms(const struct trying *trying, unsigned round) {
    const uint64_t first_ms =
        trying->policy->attempt_ms != 0 ? trying->policy->attempt_ms : ENDPOINTS_ATTEMPT_MS;

    return (unsigned)least(first_ms << least(round, DOUBLINGS_MAX), time_left_ms(trying));
}

static enum errc try_one(struct trying *trying, const struct endpoint_attempt *attempt,
                         struct err *err) {
    const size_t at = (size_t)(attempt->endpoint - trying->endpoints->all);
    enum errc code;

    err->message[0] = '\0';
    if (attempt->report != NULL && attempt->report->code != OK) {
        code = err_set(err, attempt->report->code, "%s", attempt->report->err.message);
    } else {
        code = trying->attempt(trying->arg, attempt, err);
    }
    trying->endpoints->has_answered = code != ERR_UNAVAILABLE;
    if (code != ERR_UNAVAILABLE) {
        trying->endpoints->current = at;
    } else if (err->message[0] != '\0') {
        (void)snprintf(trying->reasons[at], REASON, "%.*s", REASON - 1, err->message);
    }
    return code;
}

/* `scouts` may be NULL. An endpoint that has answered the last call needs no probe. */
static enum errc run_pass(struct trying *trying, struct scouts *scouts, unsigned round,
                          unsigned pass, struct err *err) {
    struct endpoints *endpoints = trying->endpoints;
    bool is_tried[ENDPOINTS_MAX] = {false};
    enum errc code = ERR_UNAVAILABLE;

    for (size_t step = 0; code == ERR_UNAVAILABLE && step < endpoints->n; step++) {
        size_t at = (endpoints->current + step) % endpoints->n;
        struct endpoint_attempt attempt = {.round = round, .pass = pass};

        if (scouts != NULL && !endpoints->has_answered) {
            attempt.report = scouts_next(scouts, is_tried, &at);
        }
        attempt.endpoint = &endpoints->all[at];
        attempt.timeout_ms = timeout_ms(trying, round);
        if (attempt.timeout_ms == 0 && (attempt.report == NULL || attempt.report->code == OK)) {
            break;
        }
        is_tried[at] = true;
        code = try_one(trying, &attempt, err);
    }
    return code;
}

static enum errc run_round(struct trying *trying, unsigned round, struct err *err) {
    const struct endpoints_policy *policy = trying->policy;
    struct http_call how =
        policy->probes != NULL ? *policy->probes : (struct http_call){.ca = NULL};
    const unsigned probe_ms = timeout_ms(trying, round);
    enum errc code = ERR_UNAVAILABLE;

    how.is_cancelled = policy->is_cancelled;
    struct scouts *scouts = policy->probes != NULL && trying->endpoints->n > 1 && probe_ms > 0
                                ? scouts_new(trying->endpoints, &how, probe_ms)
                                : NULL;

    for (unsigned pass = 0; code == ERR_UNAVAILABLE && (pass == 0 || pass < policy->n_passes);
         pass++) {
        code = run_pass(trying, scouts, round, pass, err);
    }
    scouts_free(scouts);
    return code;
}

/* Half of the pause is random, so that many clients do not return at the same time. */
static uint64_t pause_ms(unsigned round) {
    const uint64_t half = (uint64_t)FIRST_PAUSE_MS << least(round, PAUSE_DOUBLINGS) >> 1;
    uint32_t random;

    world_random(world_system(), &random, sizeof(random));
    return half + random % half;
}

static enum errc report(const struct trying *trying, struct err *err) {
    const size_t n = trying->endpoints->n;
    char text[ERR_MESSAGE_MAX] = "";
    size_t len = 0;

    if (is_cancelled(trying)) {
        return err_set(err, ERR_UNAVAILABLE, "the request was cancelled");
    }
    for (size_t i = 0; i < n && len < sizeof(text); i++) {
        const char *reason = trying->reasons[i][0] != '\0' ? trying->reasons[i] : "not tried";
        size_t end = strlen(reason);

        while (end > 0 && (reason[end - 1] == '.' || reason[end - 1] == ' ')) {
            end--;
        }
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s: %.*s", i > 0 ? "; " : "",
                                trying->endpoints->all[i].url, (int)end, reason);
    }
    return err_set(err, ERR_UNAVAILABLE, "%s%s", n > 1 ? "all endpoints have failed: " : "", text);
}

enum errc endpoints_try(struct endpoints *endpoints, const struct endpoints_policy *policy,
                        endpoint_attempt_fn *attempt, void *arg, struct err *err) {
    struct trying trying = {.endpoints = endpoints,
                            .policy = policy,
                            .attempt = attempt,
                            .arg = arg,
                            .end_ms =
                                world_mono_ms(world_system()) +
                                (policy->total_ms != 0 ? policy->total_ms : ENDPOINTS_TOTAL_MS)};
    struct err why = {.code = OK};

    CHECK(endpoints->n > 0);
    for (unsigned round = 0; time_left_ms(&trying) > 0; round++) {
        const enum errc code = run_round(&trying, round, &why);

        if (code != ERR_UNAVAILABLE) {
            return code == OK ? OK : err_set(err, code, "%s", why.message);
        }
        if (policy->total_ms == 0 && round + 1 == ENDPOINTS_ROUNDS) {
            break;
        }
        pause_for(least(pause_ms(round), time_left_ms(&trying)), policy->is_cancelled);
    }
    /* A long poll can use up the time at one endpoint. The next call then starts at another. */
    if (!is_cancelled(&trying) && endpoints->n > 1 &&
        trying.reasons[(endpoints->current + endpoints->n - 1) % endpoints->n][0] == '\0') {
        endpoints->current = (endpoints->current + 1) % endpoints->n;
    }
    return report(&trying, err);
}

enum errc endpoint_probe(struct endpoint *endpoint, const struct http_call *how, bool *ret_is_ready,
                         struct err *err) {
    AUTO(json_text_release) json_t *health = NULL;
    struct http_answer answer = {.status = 0};
    char url[sizeof(endpoint->url) + sizeof("/health")];
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = how->ca,
                                   .tls = how->tls,
                                   .timeout_ms = how->timeout_ms,
                                   .is_cancelled = how->is_cancelled,
                                   .connections = how->connections};
    enum errc code;

    (void)snprintf(url, sizeof(url), "%s/health", endpoint->url);
    buf_init(&answer.body, HEALTH_MAX);
    code = http_call(&call, &answer, err);
    if (code == OK && !endpoint->is_labelled &&
        json_text_parse(answer.body.data, answer.body.len, &health, NULL) == OK) {
        const char *region = json_string_value(json_object_get(health, "region"));

        if (region_name_is_valid(region)) {
            (void)snprintf(endpoint->region, sizeof(endpoint->region), "%s", region);
        }
    }
    *ret_is_ready = code == OK && answer.status < 500;
    buf_fini(&answer.body);
    return code;
}

enum errc endpoint_check(const struct endpoint_attempt *attempt, const struct http_call *how,
                         bool *ret_is_ready, struct err *err) {
    if (attempt->report == NULL) {
        return endpoint_probe(attempt->endpoint, how, ret_is_ready, err);
    }
    *ret_is_ready = attempt->report->is_ready;
    return OK;
}

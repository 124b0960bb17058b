#include "api/status/url_probes.h"

#include "api/public_endpoint.h"
#include "api/request.h"
#include "api/serving/verdict.h"
#include "base/log.h"
#include "model/json_text.h"
#include "net/http_call.h"

#include <stdlib.h>

enum {
    INTERVAL_MS = 15 * 1000,
    RETRY_MS = 3 * 1000,
    IDLE_MS = 60 * 60 * 1000, /* the main thread wakes the job when it has work */
    TIMEOUT_MS = 4 * 1000,
    FAILURES = 3,
    /* Two bursts in a row miss one of ten equal nodes by chance about once in a million times. */
    BURST = 64,
    BURSTS = 2,
    BURST_MS = 10 * 1000,
    REPEATED_BURST = 8, /* the size of a burst while the node is reported as unreached */
    HEALTH_MAX = 4096,
};

struct prober {
    struct job *job;
    const struct service *service;
    struct http_tls tls;
    unsigned failures, missed_bursts; /* in a row */
    struct url_probe_result result;
};

/* Each call opens a connection, so that it tests the name and the certificate too. */
static enum errc call(const struct prober *prober, const char *url, struct err *err) {
    AUTO(json_text_release) json_t *health = NULL;
    struct http_answer answer = {.status = 0};
    char target[PUBLIC_URL + 32];
    const struct http_call request = {.method = "GET",
                                      .url = target,
                                      .networks = HTTP_ANY_NETWORK,
                                      .tls = &prober->tls,
                                      .timeout_ms = TIMEOUT_MS,
                                      .is_cancelled = &prober->service->endpoint->is_stopping,
                                      .is_direct = true};

    (void)snprintf(target, sizeof(target), "%s/health?" URL_PROBE_PARAMETER, url);
    buf_init(&answer.body, HEALTH_MAX);
    enum errc code = http_call(&request, &answer, err);

    if (code == OK && (json_text_parse(answer.body.data, answer.body.len, &health, NULL) != OK ||
                       json_object_get(health, "region") == NULL)) {
        code = err_set(err, ERR_UNAVAILABLE, "the response is not from a node (HTTP status %ld)",
                       answer.status);
    } else if (code == OK && answer.status != 200) {
        code = err_set(err, ERR_UNAVAILABLE, "the call was sent to a node that is not ready");
    }
    buf_fini(&answer.body);
    return code;
}

/* Returns true if all URLs have worked. */
static bool check_urls(struct prober *prober, const char *urls) {
    struct url_probe_result *result = &prober->result;
    struct public_url url;
    struct err why;

    while (public_urls_next(&urls, &url)) {
        if (call(prober, url.text, &why) == OK) {
            continue;
        }
        if (++prober->failures >= FAILURES && job_may_continue(prober->job)) {
            if (strcmp(result->failing_url, url.text) != 0) {
                LOG_WARN("public_url.failing", F_STR("url", url.text), F_STR("error", why.message));
            }
            *result = (struct url_probe_result){.is_known = true};
            memcpy(result->failing_url, url.text, sizeof(url.text));
            (void)snprintf(result->error, sizeof(result->error), "%.*s", ENDPOINT_WHY - 1,
                           why.message);
        }
        return false;
    }
    if (result->failing_url[0] != '\0') {
        LOG_INFO("public_url.working", F_STR("url", result->failing_url));
    }
    prober->failures = 0;
    *result = (struct url_probe_result){.is_known = true, .is_unreached = result->is_unreached};
    return true;
}

static bool was_reached(const struct prober *prober) {
    const struct endpoint_board *board = prober->service->endpoint;

    return endpoint_board_was_reached(board) &&
           job_now_ms(prober->job) < board->reached_ms + INTERVAL_MS + RETRY_MS;
}

static void check_arrival(struct prober *prober, const char *urls) {
    const unsigned burst = prober->result.is_unreached ? REPEATED_BURST : BURST;
    const uint64_t end_ms = job_now_ms(prober->job) + BURST_MS;
    struct node_status status;
    struct public_url url;
    struct err why;

    node_status(prober->service->node, &status);
    const bool expects_clients = serving_verdict(prober->service, &status, FAILS_CURRENT) == NULL &&
                                 public_urls_next(&urls, &url);

    for (unsigned i = 0; expects_clients && i < burst && !was_reached(prober) &&
                         job_now_ms(prober->job) < end_ms && job_may_continue(prober->job);
         i++) {
        (void)!call(prober, url.text, &why);
    }
    prober->missed_bursts = expects_clients && !was_reached(prober) ? prober->missed_bursts + 1 : 0;
    prober->result.is_unreached = prober->missed_bursts >= BURSTS;
}

/* Returns the pause before the next round. */
static uint64_t run_round(struct prober *prober, const struct public_endpoint *endpoint) {
    struct err why;

    buf_reset(&prober->tls.authorities);
    if (tls_authorities_write(endpoint->authorities, &prober->tls.authorities, &why) != OK) {
        LOG_WARN("public_url.unchecked", F_STR("error", why.message));
        prober->result = (struct url_probe_result){.is_known = false};
        return INTERVAL_MS;
    }
    if (!check_urls(prober, endpoint->urls)) {
        return RETRY_MS;
    }
    endpoint_board_note_probe(prober->service->endpoint, endpoint->urls, &prober->result);
    check_arrival(prober, endpoint->urls);
    return prober->result.is_unreached ? 2 * RETRY_MS : INTERVAL_MS;
}

void url_probes_job(struct job *job, void *arg) {
    struct prober prober = {.job = job, .service = arg};
    struct public_report report;
    uint64_t pause_ms = 0;

    buf_init(&prober.tls.authorities, LIMIT_PEM);
    /* A new certificate wakes the job, but probes count only after LOAD_MARGIN_MS. */
    while (job_sleep(job, pause_ms) && job_pause(job, LOAD_MARGIN_MS)) {
        endpoint_board_read_report(prober.service->endpoint, &report);
        pause_ms = IDLE_MS;
        if (report.urls[0] == '\0' || report.needs_client_certificate) {
            prober.failures = prober.missed_bursts = 0;
            continue;
        }
        struct public_endpoint *endpoint = malloc(sizeof(*endpoint));

        pause_ms = RETRY_MS;
        if (endpoint != NULL) {
            endpoint_board_read(prober.service->endpoint, endpoint);
            prober.result = report.probe;
            pause_ms = run_round(&prober, endpoint);
            endpoint_board_note_probe(prober.service->endpoint, report.urls, &prober.result);
        }
        free(endpoint);
    }
    buf_fini(&prober.tls.authorities);
}

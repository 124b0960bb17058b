/* Passes the requests for services that Redoubt lacks to another emulator (--other-services). They
 * do not depend on our regions, so neither a fault nor a reset concerns them. */
#include "api/operations/op_route.h"
#include "api/protocol/wire.h"
#include "api/serving/health.h"
#include "net/http_call.h"
#include "server/dev/test/front_internal.h"

#include <stdlib.h>
#include <string.h>

enum { ANSWER_MS = 5 * 60 * 1000, HTTP_PORT = 80, HTTP_BAD_GATEWAY = 502 };

enum errc front_others_open(struct front *front, const char *text, struct err *err) {
    struct resolved found;
    struct http_url url;
    struct err why;

    if (http_url_read(text, &url, NULL) != OK || url.is_https || url.path[0] != '\0') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--other-services must be a URL such as http://127.0.0.1:5000");
    }
    char *colon = strrchr(url.host, ':');

    front->others = (struct relay_target){.port = HTTP_PORT, .is_foreign = true};
    if (colon != NULL && strchr(colon, ']') == NULL) {
        front->others.port = (unsigned)strtoul(colon + 1, NULL, 10);
        *colon = '\0';
    }
    if (resolver_wait(url.host, LIMIT_LISTEN_NAME_MS, NULL, &found, &why) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--other-services: cannot find the address of %s: %s", url.host,
                       why.message);
    }
    front->others.address = found.addresses[0];
    for (size_t i = found.n; i-- > 0;) { /* most emulators listen only on IPv4 */
        front->others.address = found.addresses[i].any.sa_family == AF_INET ? found.addresses[i]
                                                                            : front->others.address;
    }
    return OK;
}

/* Returns true if Redoubt serves a request for the service `name`. A request for Parameter Store
 * is ours only if it names a parameter under /aws/reference/secretsmanager/. */
static bool is_our_service(const char *name, const struct buf *body) {
    static const char reference[] = "reference";

    for (size_t i = 0; i < AWS_SERVICES; i++) {
        if (strcmp(aws_services[i].name, name) == 0) {
            const char *at =
                body->len > 0 ? memmem(body->data, body->len, reference, strlen(reference)) : NULL;

            return i != AWS_SSM ||
                   (at != NULL && memmem(at, body->len - (size_t)(at - (const char *)body->data),
                                         "secretsmanager", strlen("secretsmanager")) != NULL);
        }
    }
    return false;
}

static bool is_ours(const struct http_request *request) {
    static const char *const paths[] = {"/health", "/livez", "/readyz", "/console"};
    struct sigv4_request view;
    struct sigv4_claim claim;
    struct wire wire;
    struct err ignored;

    wire_signed(request, &view);
    if (sigv4_parse(&view, &claim, &ignored) == OK) {
        return is_our_service(claim.service, &request->body);
    }
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (health_path_is(request, paths[i])) {
            return true;
        }
    }
    return op_find_route(request, &wire) != NULL || wire_read(request, &wire, &ignored) == OK ||
           strncmp(request->target, "/console/", strlen("/console/")) == 0 ||
           (request->target_len == 1 && strcmp(request->method, "GET") == 0);
}

struct passing {
    struct exchange *exchange;
    struct relay *relay;
    struct worker_timer *timer;
};

static void end(struct passing *passing, const struct relay_result *result) {
    static const char text[] = "The emulator that --other-services names does not answer.\n";
    const struct http_response failure = {.status = HTTP_BAD_GATEWAY,
                                          .content_type = "text/plain",
                                          .body = (const uint8_t *)text,
                                          .body_len = sizeof(text) - 1};
    struct exchange *exchange = passing->exchange;

    worker_timer_cancel(passing->timer);
    free(passing);
    if (result != NULL && result->outcome == RELAY_ANSWERED) {
        exchange_reply_raw(exchange, result->response, result->len);
    } else {
        exchange_reply(exchange, &failure);
    }
}

static void on_relayed(void *passing, const struct relay_result *result) {
    end(passing, result);
}

static void on_timeout(void *arg) {
    struct passing *passing = arg;

    passing->timer = NULL;
    relay_cancel(passing->relay);
    end(passing, NULL);
}

bool front_others_take(struct front *front, struct exchange *exchange) {
    if (!front->others.is_foreign || is_ours(exchange_request(exchange))) {
        return false;
    }
    struct passing *passing = calloc(1, sizeof(*passing));

    if (passing == NULL) {
        exchange_abort(exchange);
        return true;
    }
    passing->exchange = exchange;
    passing->timer = worker_timer_start(exchange_worker(exchange), ANSWER_MS, on_timeout, passing);
    passing->relay =
        passing->timer != NULL ? relay_start(exchange, &front->others, on_relayed, passing) : NULL;
    if (passing->relay == NULL) {
        end(passing, NULL);
    }
    return true;
}

/* `redoubt health`: a readiness or liveness probe for containers and scripts. */
#include "api/health.h"
#include "api/status/node_report.h"
#include "base/print.h"
#include "net/http_call.h"
#include "server/cli/server_place.h"
#include "server/command/command.h"

enum { TIMEOUT_MS = 4000, REASON_MAX = 512, HTTP_OK = 200 };

static enum errc ask_listener(const char *listen, bool is_live_enough, struct err *err) {
    char address[SERVER_PLACE_ADDRESS], url[sizeof(address) + sizeof("http:///readyz")];
    /* Any network is allowed, because the address comes from the operator's configuration. */
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .networks = HTTP_ANY_NETWORK,
                                   .timeout_ms = TIMEOUT_MS,
                                   .is_direct = true};
    struct http_answer answer = {.status = 0};
    struct err why;
    enum errc code;

    server_place_local(listen, address);
    (void)snprintf(url, sizeof(url), "http://%s%s", address, is_live_enough ? "/livez" : "/readyz");
    buf_init(&answer.body, REASON_MAX);
    code = http_call(&call, &answer, &why);
    if (code != OK) {
        code = err_set(err, code, "the node does not answer at %.200s: %.200s", url, why.message);
    } else if (answer.status != HTTP_OK) {
        code = err_set(err, ERR_UNAVAILABLE, "not ready: %.*s", (int)answer.body.len,
                       answer.body.len > 0 ? (const char *)answer.body.data : "");
    }
    buf_fini(&answer.body);
    return code;
}

/* Checks the node through its admin socket, which is needed if it has no metrics listener. The API
 * port is unsuitable: its certificate may not name this machine, and it may require a client
 * certificate. */
static enum errc ask_socket(struct server *server, bool is_live_enough, struct err *err) {
    static struct admin_status report;
    const enum errc code = server_fetch(server, "ReadNode", NULL, &admin_status_json, &report, err);
    const char *reason;

    if (code != OK || is_live_enough) {
        return code;
    }
    reason = health_reason(&report.status, report.status.is_sealed);
    return reason == NULL ? OK : err_set(err, ERR_UNAVAILABLE, "not ready: %s", reason);
}

static enum errc check_health(struct cli *cli, struct err *err) {
    const char *listen = cli->server.config->metrics_listen;
    const bool is_live_enough = arg_on(cli, "live");
    const char *state = is_live_enough ? "live" : "ready";
    const enum errc code = listen[0] != '\0' ? ask_listener(listen, is_live_enough, err)
                                             : ask_socket(&cli->server, is_live_enough, err);

    out_member(cli, state, json_boolean(code == OK));
    if (code != OK) {
        out_text(cli, "reason", err->message);
    } else if (!cli->is_json) {
        print(stdout, "%s\n", state);
    }
    return code;
}

const struct command health_commands[] = {
    {.words = "health",
     .summary = "Exit with 0 if the local node serves requests, and with 1 if it does not",
     .args = ARGS(OPT_NODE, OPT_SWITCH("live", "Only check that the node is running"), OPT_JSON),
     .example = "--live",
     .run = check_health},
    {0},
};

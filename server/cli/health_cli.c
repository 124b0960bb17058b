#include "server/cli/health_cli.h"

#include "api/health.h"
#include "base/print.h"
#include "net/http_call.h"
#include "server/cli/admin_client.h"
#include "server/cli/server_place.h"

#include <stdio.h>

enum { PATIENCE_MS = 4000, REASON_MAX = 512, HTTP_OK = 200 };

static enum errc ask_listener(const char *listen, bool is_live_enough, struct err *err) {
    char address[SERVER_PLACE_ADDRESS], url[sizeof(address) + sizeof("http:///readyz")];
    /* The address is the operator's own choice, so its name may stand for any network. */
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .networks = HTTP_ANY_NETWORK,
                                   .timeout_ms = PATIENCE_MS,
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

/* For a node without a metrics listener. Its API is no substitute: the API's certificate need not
 * name this machine, and the API may ask for a client's certificate. */
static enum errc ask_socket(const char *data, bool is_live_enough, struct err *err) {
    static struct admin_status report;
    const enum errc code =
        admin_client_fetch(data, "/v1/status", NULL, NULL, &admin_status_json, &report, err);
    const char *reason;

    if (code != OK || is_live_enough) {
        return code;
    }
    reason = health_reason(&report.status, report.status.is_sealed);
    return reason == NULL ? OK : err_set(err, ERR_UNAVAILABLE, "not ready: %s", reason);
}

int health_cli(const char *name, int argc, char **argv) {
    const char *path = NULL, *live = NULL;
    const struct option_slot slots[] = {{"config", &path, OPTION_NEEDED},
                                        {"live", &live, OPTION_FLAG}};
    struct config *config = NULL;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (config_load(path, &config, &err) != OK) {
        return cli_fail(&err);
    }
    code = config->metrics_listen[0] != '\0'
               ? ask_listener(config->metrics_listen, live != NULL, &err)
               : ask_socket(config->data, live != NULL, &err);
    if (code == OK) {
        print(stdout, "%s\n", live != NULL ? "live" : "ready");
    }
    config_free(config);
    return cli_end(code, &err);
}

/* `redoubt health`: a readiness or liveness probe for containers and scripts. */
#include "api/serving/health.h"
#include "api/status/node_report.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "net/http_call.h"
#include "server/command/command.h"
#include "server/command/server_place.h"
#include "server/dev/dev_client.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

enum { TIMEOUT_MS = 4000, REASON_MAX = 512, HTTP_OK = 200 };
enum { TEST_WAIT_MS = 2000, TEST_POLL_MS = 10 };

static enum errc ask_listener(const char *listen, bool is_live_enough, struct err *err) {
    char address[SERVER_PLACE_ADDRESS], url[sizeof(address) + sizeof("http:///readyz")];
    struct http_answer answer = {.status = 0};
    struct err why;
    enum errc code;

    server_place_local(listen, address);
    (void)snprintf(url, sizeof(url), "http://%s%s", address, is_live_enough ? "/livez" : "/readyz");
    buf_init(&answer.body, REASON_MAX);
    code = http_get_direct(url, TIMEOUT_MS, &answer, &why);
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
    /* A node of a former release reports no reason. */
    reason = report.not_ready[0] != '\0'
                 ? report.not_ready
                 : serving_explain_status(&report.status, report.status.is_sealed);
    return reason == NULL ? OK : err_set(err, ERR_UNAVAILABLE, "not ready: %s", reason);
}

/* An instance is not ready during a reset, which a test suite makes many times a second. So the
 * check waits a moment before it fails. */
static enum errc ask_test_instance(const struct dev_client *client, bool is_live_enough,
                                   struct err *err) {
    const uint64_t deadline_ms = world_mono_ms(world_system()) + TEST_WAIT_MS;
    bool is_ready = false;

    while (dev_client_is_ready(client, &is_ready, err) == OK) {
        if (is_ready || is_live_enough) {
            return OK;
        }
        if (world_mono_ms(world_system()) > deadline_ms) {
            return err_set(err, ERR_UNAVAILABLE,
                           "not ready: the regions of `redoubt dev --test` at %.200s are starting",
                           client->endpoint);
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = TEST_POLL_MS * 1000000L}, NULL);
    }
    return err->code;
}

/* `test_endpoint` is NULL for a node. */
static enum errc conclude(struct cli *cli, enum errc code, const char *test_endpoint,
                          const struct err *err) {
    const char *state = arg_on(cli, "live") ? "live" : "ready";

    out_member(cli, state, json_boolean(code == OK));
    if (test_endpoint != NULL) {
        out_text(cli, "test_endpoint", test_endpoint);
    }
    if (code != OK) {
        out_text(cli, "reason", err->message);
    } else if (!cli->is_json && test_endpoint != NULL) {
        print(stdout, "%s: redoubt dev --test at %s\n", state, SHELL(test_endpoint));
    } else if (!cli->is_json) {
        print(stdout, "%s\n", state);
    }
    return code;
}

static enum errc check_node(struct cli *cli, const char *path, struct err *err) {
    const bool is_live_enough = arg_on(cli, "live");
    const char *listen;

    if (server_open_local(&cli->server, path, err) != OK) {
        return err->code;
    }
    listen = cli->server.config->metrics_listen;
    return conclude(cli,
                    listen[0] != '\0' ? ask_listener(listen, is_live_enough, err)
                                      : ask_socket(&cli->server, is_live_enough, err),
                    NULL, err);
}

/* The container image names the standard configuration file, which exists only in a server's
 * container. If any other file is missing, a node is broken, and no test instance may hide that. */
static bool expects_node(const char *path) {
    return path != NULL && (strcmp(path, CONFIG_FOLDER "/redoubt.conf") != 0 ||
                            access(path, F_OK) == 0 || errno != ENOENT);
}

static enum errc check_health(struct cli *cli, struct err *err) {
    const char *path = arg_given(cli, "config") ? arg_text(cli, "config") : default_config();
    struct dev_client client;
    enum errc code = ERR_RESOURCE_NOT_FOUND;

    if (!arg_given(cli, "config") && !expects_node(path)) {
        code = dev_client_open_test(&client, err);
    }
    if (code == OK) {
        return conclude(cli, ask_test_instance(&client, arg_on(cli, "live"), err), client.endpoint,
                        err);
    }
    if (code != ERR_RESOURCE_NOT_FOUND) {
        return conclude(cli, code, NULL, err);
    }
    return path != NULL ? check_node(cli, path, err) : args_refuse_no_config(cli, "--config", err);
}

const struct command health_commands[] = {
    {.words = "health",
     .summary = "Exit with 0 if the local node serves requests, and with 1 if it does not",
     .description =
         "If there is no configuration file, the command checks `redoubt dev --test`: the "
         "instance at $" DEV_ENDPOINT_VARIABLE ", or else your only instance.",
     .args =
         ARGS(OPT(ARG_CONFIG, "config", "FILE",
                  "The node's configuration file (default: $REDOUBT_CONFIG, or else " CONFIG_FOLDER
                  "/redoubt.conf)"),
              OPT_SWITCH("live", "Only check that the node is running"), OPT_JSON),
     .example = "--live",
     .run = check_health},
    {0},
};

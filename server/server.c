#include "server/server.h"

#include "api/http/http_log.h"
#include "api/invitations.h"
#include "api/serving/verdict.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/print.h"
#include "base/world.h"
#include "net/aws/credential_fetch.h"
#include "net/proxy.h"
#include "server/command/full_disk_exit.h"
#include "server/config/members_file.h"
#include "server/config/stored_settings.h"
#include "server/dev/test/test_node.h"
#include "server/duplicates.h"
#include "server/node/node_rebuild.h"
#include "server/reload.h"
#include "server/replacement.h"
#include "server/subsystems.h"
#include "server/test_start.h"
#include "server/watchdog.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sysexits.h>

enum {
    LOOK_TICKS = 5, /* seconds between two looks at the members and the certificates */
    HASTE =
        20, /* a node that is not ready because of its settings checks them so much more often */
};

/* For the day on which the store is lost (redoubt node rebuild). Returns whether it is today. */
static bool keep_members(struct parts *parts) {
    struct node_status status;
    struct err err;

    node_status(parts->service.node, &status);
    if (members_file_write(parts->config->data, &status, &err) != OK) {
        LOG_WARN("server.members_file", F_STR("error", err.message));
    }
    replacement_forget_members(parts, &status);
    return status.may_rebuild;
}

/* Until a signal that ends the server, or the node has to be rebuilt: REBUILD. */
enum { REBUILD = 0 };
static int wait_for_end(struct parts *parts) {
    const struct timespec second = {.tv_sec = 1}, moment = {.tv_nsec = 1000 * 1000 * 1000 / HASTE};
    sigset_t signals;
    int number = 0;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0 && sigaddset(&signals, SIGHUP) == 0 &&
          sigaddset(&signals, SIGUSR2) == 0);
    (void)keep_members(parts);
    reload_follow(parts, true);
    for (unsigned moments = 0;;) {
        const bool hurries = (parts->service.own_reasons & REASON(UNCONFIGURED)) != 0;

        moments += hurries ? 1 : HASTE;
        const bool looks = moments >= LOOK_TICKS * HASTE;

        moments = looks ? 0 : moments;
        number = sigtimedwait(&signals, NULL, hurries ? &moment : &second);
        if (number < 0) {
            CHECK(errno == EAGAIN || errno == EINTR);
            if (looks && keep_members(parts)) {
                return REBUILD;
            }
            if (looks) {
                (void)invitations_sweep(&parts->service);
            }
            reload_follow(parts,
                          atomic_exchange(&parts->endpoint_board.wants_scan, false) || looks);
        } else if (number == SIGHUP) {
            LOG_INFO("server.reload");
            reload_configuration(parts);
            reload_certificates(parts);
        } else {
            return number;
        }
    }
}

/* Of a start that failed: whether another one may do better, and nobody has to do anything for it.
 * systemd starts us again by it (packaging/redoubt.service); everybody else gets the one status
 * that there has always been. */
static int failed_status(bool is_configured, enum errc code) {
    const bool is_systemds = getenv("INVOCATION_ID") != NULL;
    const bool may_pass =
        code == ERR_IO || code == ERR_DISK_FULL || code == ERR_NO_MEMORY || code == ERR_UNAVAILABLE;

    return is_systemds && is_configured && may_pass ? EX_TEMPFAIL : EXIT_FAILURE;
}

/* Returns whether it is to be run again. */
static bool run_once(struct config *config, struct link_faults *faults, struct test_node *test,
                     struct root_key_cache *root_key_cache, int *ret_status) {
    struct parts parts;
    struct test_start test_start = {.service = &parts.service, .test = test};
    struct installer *fetched = NULL;
    const char *id;
    struct err err;
    enum errc code;
    size_t n;
    int number;

    subsystems_init(&parts, config, faults, test != NULL ? test->controls : NULL, root_key_cache);
    parts.opened_store = test != NULL ? &test->store : NULL;
    code = replacement_check_start(&parts, &err);
    n = code == OK ? subsystems_start(&parts, &code, &err) : 0;
    if (code != OK && !parts.is_copy && !parts.is_replaced && stored_settings_are_used(config)) {
        /* A stored setting must not keep a node down. The running node tries each one again. */
        LOG_WARN("server.stored_settings_skipped", F_STR("error", err.message));
        subsystems_stop(&parts, n);
        stored_settings_drop(config);
        return true;
    }
    if (code != OK) {
        LOG_ERROR("server.start_failed", F_STR("error", err.message));
        subsystems_stop(&parts, n);
        *ret_status = failed_status(parts.is_configured, code);
        return node_note_failed_start(config, &err);
    }
    live_settings_note(&parts.live, config);
    LOG_INFO("server.started", F_STR("api", config->api_listen),
             F_STR("peer", config->peer_listen));
    if (test != NULL) {
        test_start_begin(&test_start);
    } else {
        full_disk_exit_by_restart(); /* a forked node cannot execute itself again */
    }
    watchdog_watch(&parts.service);
    number = wait_for_end(&parts);
    watchdog_watch(NULL);
    ticker_join(&test_start.ticker);
    full_disk_exit_with(failed_status(true, ERR_DISK_FULL));
    LOG_INFO("server.stopping", F_I64("signal", number));
    if (number == SIGUSR2 && installer_fetched(parts.installer, &id) != NULL) {
        fetched = parts.installer; /* it rests, and keeps what it fetched beyond the stop */
        parts.installer = NULL;
    }
    subsystems_stop(&parts, n);
    LOG_INFO("server.stopped");
    if (fetched != NULL) {
        node_install(config, fetched);
        installer_free(fetched);
    }
    if (parts.is_replaced) {
        replacement_record(&parts, &err);
    }
    if (parts.is_copy || parts.is_replaced) {
        LOG_ERROR("server.start_failed",
                  F_STR("error", parts.is_copy ? DUPLICATE_REFUSAL : err.message));
        *ret_status = EXIT_FAILURE;
        return false;
    }
    *ret_status = EXIT_SUCCESS;
    return number == SIGUSR2 || (number == REBUILD && node_rebuild(config));
}

static int run(struct config *config, struct test_node *test) {
    struct link_faults *faults = NULL; /* kept over a start with a new store, as the next */
    struct root_key_cache *root_key_cache = root_key_cache_new();
    int status = EXIT_SUCCESS;
    enum log_level level;

    CHECK(root_key_cache != NULL && log_level_parse(config->log_level, &level) == 0);
    log_setup(level, config->region);
    log_set_json(config->log_json);
    http_log_take_over();
    proxy_follow_settings(config->outbound_proxy, config->outbound_no_proxy);
    credential_fetch_allow_prompts(false);
    full_disk_exit_with(failed_status(true, ERR_DISK_FULL));
    if (config->faults) {
        LOG_INFO("server.faults_allowed",
                 F_STR("detail", "[node] faults is on: redoubt fault can break this node's links. "
                                 "Use it only for tests"));
        faults = link_faults_new(world_system());
        CHECK(faults != NULL);
    }
    if (test == NULL) {
        damage_exit_by_restart();
        watchdog_start();
    }
    if (!node_rebuild_is_pending(config) || node_rebuild(config)) {
        while (node_rebuild_if_unusable(config) &&
               run_once(config, faults, test, root_key_cache, &status)) {
            LOG_INFO("server.again");
        }
    }
    watchdog_stop();
    link_faults_free(faults);
    root_key_cache_free(root_key_cache);
    return status;
}

/* A server that root has run by hand must leave no files that the service cannot use. */
static void hand_over(const struct config *config) {
    struct err err;

    if (folder_hand_over(config->data, &err) != OK) {
        LOG_WARN("server.hand_over_failed", F_STR("error", err.message));
    }
}

int server_run_file(const char *path, struct test_node *test) {
    struct err first = {.code = OK};
    struct config *config = config_read(path, config_keep_first, &first);
    int status = EXIT_FAILURE;

    log_set_json(config != NULL && config->log_json);
    if (first.code == OK) {
        status = run(config, test);
        hand_over(config);
    } else if (log_is_json()) {
        LOG_ERROR("server.start_failed", F_STR("error", first.message));
    } else {
        print(stderr, "redoubt: %s\n", first.message);
    }
    config_free(config);
    return status;
}

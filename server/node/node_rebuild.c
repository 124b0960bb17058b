#include "server/node/node_rebuild.h"

#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/log.h"
#include "server/config/members_file.h"
#include "server/config/node_identity.h"
#include "server/node/join.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/engine/damage.h"
#include "storage/engine/engine.h"
#include "storage/engine/log_store.h"
#include "storage/open.h"

#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PAUSE_S = 2 };

static bool is_there(const struct config *config, const char *name) {
    char path[PATH_MAX];
    struct err err;

    return folder_path(path, config->data, name, NULL, &err) == OK && access(path, F_OK) == 0;
}

bool node_rebuild_is_pending(const struct config *config) {
    return !is_there(config, "store") && is_there(config, "rejoin");
}

static void log_moved(const char *place) {
    LOG_INFO("server.store_moved", F_STR("place", place),
             F_STR("detail", "delete the old store when you no longer need it"));
}

/* Returns false if SIGTERM or SIGINT arrived. */
static bool pause_a_while(void) {
    const struct timespec pause = {.tv_sec = PAUSE_S};
    sigset_t signals;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0);
    return sigtimedwait(&signals, NULL, &pause) < 0;
}

bool node_rebuild(const struct config *config) {
    struct local_node node = {.config = config};
    struct err err;

    for (;;) {
        enum errc code = node_identity_load(config->data, &node.id, &err);
        if (code == OK) {
            code = join_again(&node, NULL, log_moved, &err);
        }
        if (code == OK) {
            LOG_INFO(
                "server.rebuilt",
                F_STR(
                    "detail",
                    "the node has rejoined its region and will receive the data from the leader"));
            return true;
        }
        LOG_ERROR("server.rebuild_failed", F_STR("error", err.message));
        if (is_there(config, "store")) {
            return true;
        }
        if (!pause_a_while()) {
            return false;
        }
    }
}

/* Returns true if the store cannot be used, and the region has other nodes. */
static bool needs_other_store(const struct config *config, const char *store) {
    struct members_file known;
    struct err ignored;

    return damage_read(store) == DAMAGE_FATAL &&
           members_file_read(config->data, &known, &ignored) == OK && known.n > 1;
}

bool node_note_failed_start(const struct config *config, const struct err *cause) {
    char store[PATH_MAX];

    (void)snprintf(store, sizeof(store), "%s/store", config->data);
    return cause->code == ERR_CORRUPT && strstr(cause->message, ".sst") != NULL &&
           damage_record(store, DAMAGE_FATAL, cause) && needs_other_store(config, store);
}

bool node_rebuild_if_unusable(const struct config *config) {
    struct local_node node = {.config = config};
    char store[PATH_MAX];
    struct err err;

    (void)snprintf(store, sizeof(store), "%s/store", config->data);
    while (needs_other_store(config, store)) {
        enum errc code = node_identity_load(config->data, &node.id, &err);

        code = code == OK ? join_as_learner(&node, &err) : code;
        if (code != OK) {
            LOG_ERROR("server.rebuild_failed", F_STR("error", err.message),
                      F_STR("detail", "the store is damaged, and stays in place until the other "
                                      "nodes have a leader"));
        } else if (!node_rebuild(config)) {
            return false;
        }
        if (needs_other_store(config, store) && !pause_a_while()) {
            return false;
        }
    }
    return true;
}

void node_install(const struct config *config, const struct installer *installer) {
    char path[PATH_MAX];
    const struct engine_options options = {.path = path};
    const char *id;
    const struct core_snapshot *fetched = installer_fetched(installer, &id);
    /* Copy the snapshot's metadata except its file manifest, which lists another node's files. */
    const struct log_snapshot row = {.index = fetched->index,
                                     .term = fetched->term,
                                     .configuration_index = fetched->configuration_index,
                                     .configuration = fetched->configuration.data,
                                     .configuration_len = fetched->configuration.len};
    struct engine *engine = NULL;
    uint64_t term = 0, voted_for = 0;
    struct err err;
    enum errc code;

    CRASHPOINT(INCOMING_STORE_CLOSED);
    (void)snprintf(path, sizeof(path), "%s/store", config->data);
    code = engine_open(&options, &engine, &err);
    if (code == OK) {
        code = log_store_vote(engine, &term, &voted_for, &err);
        engine_close(engine);
    }
    if (code == OK) {
        code = incoming_finish(config->data, id, term, voted_for, &row, &err);
    }
    if (code == OK) {
        LOG_INFO("server.install", F_U64("index", row.index));
    } else {
        LOG_ERROR("server.install_failed", F_STR("error", err.message));
    }
}

/* `redoubt backup restore`: a region comes back on a new node. */
#include "server/cli/backup_restore_cli.h"

#include "backup/history.h"
#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/locked.h"
#include "base/print.h"
#include "base/ticker.h"
#include "base/world.h"
#include "cluster/raft/bootstrap.h"
#include "crypto/root_key/root_source.h"
#include "server/cli/age_text.h"
#include "server/cli/backup_advice.h"
#include "server/cli/restored_text.h"
#include "server/node/local_node.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/open.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { TELL_MS = 5000 };

struct restore {
    struct local_node node;
    const char *config_path, *from, *at, *recovery_key;
    char address[LIMIT_ADDRESS + 1];
    char place[PATH_MAX];   /* where the new store is built */
    struct engine *present; /* the empty store: open, so that no server starts on it */
    struct backup_source source;
    struct restored result;
    uint64_t highest_term; /* that the target knows of */
};

/* --- the node --- */

/* A region that is there must not be forgotten for one of yesterday. */
static enum errc open_present(struct restore *restore, struct err *err) {
    const char *data = restore->node.config->data;
    bool never_ran = false;
    enum errc code = local_node_open_store(&restore->node, &restore->present, err);

    if (code == OK) {
        code = node_never_ran(restore->present, &never_ran, err);
    }
    if (code == OK && !never_ran) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "%s/store holds a node of a region. A restore needs a new, empty node: give "
                       "another [node] data, or move that folder away if the region is lost",
                       data);
    }
    /* With what an interrupted restore has left. */
    return code == OK ? store_forget_fetched(data, err) : code;
}

static enum errc prepare(struct restore *restore, struct err *err) {
    const struct local_node *node = &restore->node;
    char incoming[PATH_MAX];
    enum errc code = local_node_check_stopped(node, err);

    if (code == OK) {
        code = local_node_address(node, false, restore->address, err);
    }
    if (code == OK) {
        code = open_present(restore, err);
    }
    if (code == OK) {
        code = folder_path(incoming, node->config->data, "incoming", NULL, err);
    }
    if (code == OK) {
        code = folder_make(incoming, err);
    }
    return code == OK ? folder_path(restore->place, incoming, "restored", NULL, err) : code;
}

/* --- its root key --- */

/* With the recovery key comes a person who has no root key left: the server needs a place for it.
 */
static enum errc check_place_of_root(const struct restore *restore, struct err *err) {
    const struct config *config = restore->node.config;
    struct root_source source;

    root_source_read(config->root_key, config->passphrase, &source);
    return restore->recovery_key == NULL || source.kind == ROOT_FILE
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "with --recovery-key, [keys] root_key must name a file: the region's root "
                         "key is written there. Later the region can change to another one "
                         "(redoubt key rotate-root)");
}

static enum errc have_root(struct restore *restore, struct err *err) {
    const struct config *config = restore->node.config;
    struct root_keys *keys = locked_new(sizeof(*keys));
    struct root_source source;
    enum errc code = keys != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK) {
        code = backup_source_roots(&restore->source, config, restore->result.rebuilt.engine, keys,
                                   &restore->result.lost, err);
    }
    if (code == OK && restore->recovery_key != NULL) {
        root_source_read(config->root_key, config->passphrase, &source);
        code = root_source_keep(source.place, keys, err);
    }
    locked_free(keys, sizeof(*keys));
    return code;
}

/* --- what was done since, and what must not come back --- */

static enum errc read_since(struct restore *restore, struct err *err) {
    const struct rebuilt *rebuilt = &restore->result.rebuilt;
    struct since_options options = {.repository = restore->source.repository,
                                    .engine = rebuilt->engine,
                                    .index = rebuilt->index,
                                    .moment_ms = rebuilt->is_exact ? restore->result.at_ms
                                                                   : rebuilt->moment_ms};
    Redoubt__Backup *backup = NULL;
    struct err why;
    enum errc code;

    if (restore->at == NULL) {
        return OK;
    }
    code = backup_read(options.repository, rebuilt->backup, &backup, err);
    if (code != OK) {
        return code;
    }
    options.series = backup->series != NULL ? backup->series : "";
    if (since_read(&options, &restore->result.since, &why) != OK) {
        memcpy(restore->result.since_why, why.message, sizeof(restore->result.since_why));
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return OK;
}

/* The first backup behind the moment is of another state, to which no log leads. */
static void find_gap(struct restore *restore, const struct name_list *backups) {
    Redoubt__Backup *next = NULL;
    struct err ignored;
    int64_t made_ms = 0;
    uint64_t number;
    size_t at = backups->n;

    while (at > 0 && numbered_name_read(backups->names[at - 1], &number, &made_ms) &&
           made_ms > restore->result.at_ms) {
        at--;
    }
    if (at < backups->n &&
        backup_read(restore->source.repository, backups->names[at], &next, &ignored) == OK) {
        const bool is_same = next->index == restore->result.rebuilt.index &&
                             next->term == restore->result.rebuilt.term;
        restore->result.gap_ms = is_same ? 0 : next->made_ms;
        redoubt__backup__free_unpacked(next, NULL);
    }
}

static enum errc read_history(struct restore *restore, struct err *err) {
    const struct rebuilt *rebuilt = &restore->result.rebuilt;
    struct history history;
    enum errc code = history_read(restore->source.repository, &history, err);

    restore->highest_term = history.term > rebuilt->term ? history.term : rebuilt->term;
    restore->result.last_ms =
        history.last_ms > rebuilt->moment_ms ? history.last_ms : rebuilt->moment_ms;
    if (code == OK && !restore->result.rebuilt.is_exact) {
        find_gap(restore, &history.backups);
    }
    name_list_free(&history.backups);
    return code;
}

/* --- its new store --- */

static enum errc begin(struct restore *restore, struct err *err) {
    /* Above every term that is known: the log of before may go on behind the moment. */
    const struct restored_state state = {.index = restore->result.rebuilt.index,
                                         .term = restore->result.rebuilt.term,
                                         .new_term = restore->highest_term + 1};
    enum errc code = state_settle(restore->result.rebuilt.engine, world_wall_ms(world_system()),
                                  &restore->result.settled, err);

    if (code == OK) {
        code = node_begin_restored(restore->result.rebuilt.engine, restore->node.id,
                                   restore->address, &state, err);
    }
    engine_close(restore->result.rebuilt.engine);
    restore->result.rebuilt.engine = NULL;
    return code == OK ? folder_sync(restore->place, err) : code;
}

/* Interrupted here the node has no store: the next restore begins anew. */
static enum errc put_in_place(struct restore *restore, struct err *err) {
    char store[PATH_MAX];
    enum errc code = local_node_store_path(&restore->node, store, err);

    engine_close(restore->present);
    restore->present = NULL;
    CRASHPOINT(RESTORE_BUILT);
    if (code == OK) {
        code = folder_remove(store, err);
    }
    CRASHPOINT(RESTORE_STORE_AWAY);
    if (code == OK && rename(restore->place, store) != 0) {
        code = err_set(err, ERR_IO, "cannot move %s to %s: %s", restore->place, store,
                       strerrordesc_np(errno));
    }
    CRASHPOINT(RESTORE_IN_PLACE);
    return code == OK ? folder_sync_of(store, err) : code;
}

/* --- progress --- */

/* Now and then, for a person who waits. */
static uint64_t tell_progress(void *arg) {
    const struct rebuild_progress *progress = arg;
    const int64_t moment_ms = atomic_load(&progress->moment_ms);
    char moment[ISO_TIME], all_rows[COUNT_TEXT];

    if (moment_ms > 0) {
        iso_time(moment_ms, moment);
        print(stderr, "log until %s\n", moment);
    } else if (atomic_load(&progress->all_rows) > 0) {
        print(stderr, "%" PRIuFAST64 " of %s\n", atomic_load(&progress->rows),
              count_text(all_rows, atomic_load(&progress->all_rows), "row", "rows"));
    }
    return TELL_MS;
}

static enum errc rebuild(struct restore *restore, struct err *err) {
    struct rebuild_progress progress = {.rows = 0};
    const struct rebuild_options options = {.repository = restore->source.repository,
                                            .region = restore->node.config->region,
                                            .path = restore->place,
                                            .at_ms = restore->result.at_ms,
                                            .progress = &progress};
    struct ticker ticker = {.is_there = false};
    enum errc code;

    ticker_start(&ticker, "progress", TELL_MS, tell_progress, &progress);
    code = state_rebuild_around(&options, &restore->result.rebuilt, &restore->result.detour, err);
    ticker_stop(&ticker);
    ticker_join(&ticker);
    return code;
}

static enum errc restore_region(struct restore *restore, struct err *err) {
    const struct backup_source_options source = {.config = restore->node.config,
                                                 .from = restore->from,
                                                 .recovery_key = restore->recovery_key};
    enum errc code = check_place_of_root(restore, err);

    if (code == OK) {
        code = prepare(restore, err);
    }
    if (code == OK) {
        code = backup_source_open(&source, &restore->source, err);
    }
    if (code == OK) {
        code = rebuild(restore, err);
    }
    if (code == OK) {
        code = have_root(restore, err);
    }
    if (code == OK) {
        CRASHPOINT(RESTORE_KEYS_KEPT);
        code = read_since(restore, err);
    }
    if (code == OK) {
        code = read_history(restore, err);
    }
    if (code == OK) {
        code = begin(restore, err);
    }
    if (code == OK) {
        code = put_in_place(restore, err);
    }
    code = backup_advise(&restore->source, code, err);
    engine_close(restore->result.rebuilt.engine);
    engine_close(restore->present);
    backup_source_close(&restore->source);
    return code;
}

int backup_restore_cli(const char *name, int argc, char **argv) {
    struct restore restore = {.at = NULL};
    const char *json = NULL;
    struct config *config = NULL;
    const struct option_slot slots[] = {
        {"config", &restore.config_path, OPTION_NEEDED},
        {"from", &restore.from, OPTION_FREE},
        {"at", &restore.at, OPTION_FREE},
        {"recovery-key", &restore.recovery_key, OPTION_FREE},
        {"json", &json, OPTION_FLAG},
    };
    struct err err;
    enum errc code;
    int status;

    (void)name;
    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (!backup_source_moment(restore.at, &restore.result.at_ms)) {
        return CLI_USAGE;
    }
    code = config_load(restore.config_path, &config, &err);
    if (code == OK) {
        code = local_node_open(config, NODE_ID_CERTIFICATE_OR_RANDOM, &restore.node, &err);
    }
    if (code == OK) {
        code = restore_region(&restore, &err);
    }
    if (code == OK && json != NULL) {
        restored_print_json(&restore.result, restore.node.config, restore.node.id);
    } else if (code == OK) {
        restored_print(&restore.result, restore.node.config, restore.config_path, restore.node.id);
    }
    since_free(&restore.result.since);
    status = cli_hand_over(config != NULL ? config->data : NULL, cli_end(code, &err));
    config_free(config);
    return status;
}

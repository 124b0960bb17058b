#include "backup/load.h"

#include "backup/rows.h"
#include "state/commands/command.h"
#include "storage/open.h"
#include "storage/state_rows.h"
#include "storage/view.h"

static enum errc check_level(const char *name, const Redoubt__Backup *backup, struct err *err) {
    const unsigned level = backup->level;

    if (level > command_levels.newest) {
        return err_set(
            err, ERR_LEVEL,
            "backup %s needs a newer release: the region was at level %u, and this release "
            "supports levels up to %u. Install the release that the region was running",
            name, level, command_levels.newest);
    }
    /* Level 0 is the empty state before the region's first command. Every release can load it. */
    if (level != 0 && level < command_levels.oldest) {
        return err_set(err, ERR_LEVEL,
                       "backup %s is at level %u, and this release needs level %u or higher. "
                       "Restore it with release %s, run `redoubt node raise-level` with that "
                       "release, then install this release",
                       name, level, command_levels.oldest, command_levels.raised_by);
    }
    return OK;
}

static enum errc is_another_state(const char *name, struct err *err) {
    return err_set(err, ERR_CORRUPT,
                   "backup %s is damaged: the restored state does not match its manifest", name);
}

static enum errc load_rows(const struct rebuild_options *options, const Redoubt__Backup *backup,
                           struct engine *engine, uint64_t *ret_hash, struct err *err) {
    struct row_merge *merge =
        row_merge_new(options->repository, backup->layers, backup->n_layers, ROW_RECORDS);
    struct state_loader *loader = state_loader_new(engine, options->path);
    const struct row *row = NULL;
    enum errc code = merge != NULL && loader != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    while (code == OK) {
        code = row_merge_next(merge, &row, err);
        if (code != OK || row == NULL) {
            break;
        }
        code = state_loader_put(loader, row->key, row->key_len, row->value, row->len, err);
        if (options->progress != NULL) {
            atomic_fetch_add_explicit(&options->progress->rows, 1, memory_order_relaxed);
        }
        if (code == OK) {
            code = rebuild_may_go_on(options, err);
        }
    }
    if (code == OK) {
        code = state_loader_end(loader, ret_hash, err);
    }
    state_loader_free(loader);
    row_merge_free(merge);
    return code;
}

static enum errc check_index(const char *name, const Redoubt__Backup *backup, struct engine *engine,
                             struct err *err) {
    uint64_t index = 0;
    const enum errc code = engine_applied(engine, &index, err);

    return code == OK && index != backup->index ? is_another_state(name, err) : code;
}

static enum errc fill_store(const struct rebuild_options *options, const char *name,
                            const Redoubt__Backup *backup, struct err *err) {
    const struct engine_options store = {.path = options->path, .is_scratch = true};
    struct engine *engine = NULL;
    uint64_t hash = 0;
    enum errc code = engine_open(&store, &engine, err);

    if (options->progress != NULL) {
        atomic_store(&options->progress->rows, 0);
        atomic_store(&options->progress->all_rows, backup->rows);
    }
    if (code == OK) {
        code = load_rows(options, backup, engine, &hash, err);
    }
    engine_close(engine);
    return code == OK && hash != backup->state_hash ? is_another_state(name, err) : code;
}

enum errc backup_load(const struct rebuild_options *options, const char *name,
                      const Redoubt__Backup *backup, struct engine **ret, struct err *err) {
    const struct engine_options store = {.path = options->path, .is_scratch = true};
    struct engine *engine = NULL;
    enum errc code = check_level(name, backup, err);

    if (code == OK) {
        code = fill_store(options, name, backup, err);
    }
    if (code == OK) {
        code = engine_open(&store, &engine, err); /* opening builds the index for list operations */
    }
    if (code == OK) {
        code = check_index(name, backup, engine, err);
    }
    if (code == OK) {
        *ret = engine;
    } else {
        engine_close(engine);
    }
    return code;
}

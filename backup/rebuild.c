#include "backup/rebuild.h"

#include "backup/choice.h"
#include "backup/load.h"
#include "backup/replay.h"
#include "base/crashpoint.h"
#include "base/folder.h"

#include <stdio.h>

enum errc rebuild_may_go_on(const struct rebuild_options *options, struct err *err) {
    return options->is_cancelled == NULL || !atomic_load(options->is_cancelled)
               ? OK
               : err_set(err, ERR_UNAVAILABLE, "the restore was cancelled");
}

static enum errc find_backup(const struct rebuild_options *options, struct rebuilt *ret,
                             Redoubt__Backup **ret_backup, struct err *err) {
    enum errc code = OK;

    if (options->backup != NULL) {
        (void)snprintf(ret->backup, sizeof(ret->backup), "%s", options->backup);
    } else {
        code = backup_choose(options->repository, options->at_ms, ret->backup, err);
    }
    return code == OK ? backup_read(options->repository, ret->backup, ret_backup, err) : code;
}

enum errc state_rebuild(const struct rebuild_options *options, struct rebuilt *ret,
                        struct err *err) {
    Redoubt__Backup *backup = NULL;
    struct err ignored;
    enum errc code;

    *ret = (struct rebuilt){.engine = NULL};
    code = find_backup(options, ret, &backup, err);
    if (code != OK) {
        return code;
    }
    ret->backup_ms = ret->moment_ms = backup->made_ms;
    ret->term = backup->term;
    code = backup_load(options, ret->backup, backup, &ret->engine, err);
    if (code == OK) {
        CRASHPOINT(RESTORE_LOADED);
        code = log_replay(options, backup->series, ret, err);
    }
    if (code != OK) {
        engine_close(ret->engine);
        ret->engine = NULL;
        (void)!folder_remove(options->path, &ignored);
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return code;
}

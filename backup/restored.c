#include "backup/restored.h"

#include "backup/history.h"

#include <string.h>

/* *ret borrows from *ret_backup, which the caller owns. */
static enum errc find_rest_of_log(const struct restored *restored, struct repository *repository,
                                  struct since_options *ret, Redoubt__Backup **ret_backup,
                                  struct err *err) {
    const struct rebuilt *rebuilt = &restored->rebuilt;
    const enum errc code = backup_read(repository, rebuilt->backup, ret_backup, err);

    *ret = (struct since_options){
        .repository = repository,
        .engine = rebuilt->engine,
        .series = code == OK && (*ret_backup)->series != NULL ? (*ret_backup)->series : "",
        .index = rebuilt->index,
        .moment_ms = rebuilt->is_exact ? restored->at_ms : rebuilt->moment_ms};
    return code;
}

enum errc restored_read_since(struct restored *restored, struct repository *repository,
                              int64_t now_ms, struct err *err) {
    struct since_options options;
    Redoubt__Backup *backup = NULL;
    struct err why;
    const enum errc code = find_rest_of_log(restored, repository, &options, &backup, err);

    options.now_ms = now_ms;
    if (code == OK && since_read(&options, &restored->since, &why) != OK) {
        memcpy(restored->since_why, why.message, sizeof(restored->since_why));
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return code;
}

enum errc restored_read_guards(const struct restored *restored, struct repository *repository,
                               struct later_guards *ret, struct err *err) {
    struct since_options options;
    Redoubt__Backup *backup = NULL;
    const enum errc code = find_rest_of_log(restored, repository, &options, &backup, err);

    if (code == OK) {
        later_guards_read(&options, ret);
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return code;
}

/* Called when the log ends before the requested time. Sets `gap_ms` to the next backup's date if
 * that backup was not taken at the last replayed entry, which means that entries are missing. */
static void find_gap(struct restored *restored, struct repository *repository,
                     const struct name_list *backups) {
    Redoubt__Backup *next = NULL;
    struct err ignored;
    int64_t made_ms = 0;
    uint64_t number;
    size_t at = backups->n;

    while (at > 0 && numbered_name_read(backups->names[at - 1], &number, &made_ms) &&
           made_ms > restored->at_ms) {
        at--;
    }
    if (at < backups->n && backup_read(repository, backups->names[at], &next, &ignored) == OK) {
        const bool is_same =
            next->index == restored->rebuilt.index && next->term == restored->rebuilt.term;
        restored->gap_ms = is_same ? 0 : next->made_ms;
        redoubt__backup__free_unpacked(next, NULL);
    }
}

enum errc restored_review(struct restored *restored, struct repository *repository,
                          struct err *err) {
    const struct rebuilt *rebuilt = &restored->rebuilt;
    struct history history;
    enum errc code = restored->at_ms != REBUILD_LATEST
                         ? restored_read_since(restored, repository,
                                               world_wall_ms(repository_world(repository)), err)
                         : OK;

    if (code != OK) {
        return code;
    }
    code = history_read(repository, &history, err);
    restored->highest_term = history.term > rebuilt->term ? history.term : rebuilt->term;
    restored->last_ms = history.last_ms > rebuilt->moment_ms ? history.last_ms : rebuilt->moment_ms;
    if (code == OK && !rebuilt->is_exact) {
        find_gap(restored, repository, &history.backups);
    }
    name_list_free(&history.backups);
    return code;
}

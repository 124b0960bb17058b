#include "backup/restored.h"

#include "backup/history.h"

#include <string.h>

enum errc restored_read_since(struct restored *restored, struct repository *repository,
                              int64_t now_ms, struct err *err) {
    const struct rebuilt *rebuilt = &restored->rebuilt;
    struct since_options options = {.repository = repository,
                                    .engine = rebuilt->engine,
                                    .index = rebuilt->index,
                                    .now_ms = now_ms,
                                    .moment_ms =
                                        rebuilt->is_exact ? restored->at_ms : rebuilt->moment_ms};
    Redoubt__Backup *backup = NULL;
    struct err why;
    const enum errc code = backup_read(repository, rebuilt->backup, &backup, err);

    if (code != OK) {
        return code;
    }
    options.series = backup->series != NULL ? backup->series : "";
    if (since_read(&options, &restored->since, &why) != OK) {
        memcpy(restored->since_why, why.message, sizeof(restored->since_why));
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return OK;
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

#include "backup/choice.h"

#include "backup/manifest.h"
#include "base/iso_time.h"

#include <string.h>

static enum errc none_so_early(const struct repository *repository, const char *first,
                               struct err *err) {
    char moment[ISO_TIME];

    iso_time_ms(numbered_name_ms(first), moment);
    return err_set(
        err, ERR_RESOURCE_NOT_FOUND,
        "region %s cannot be restored to that time: its oldest backup in the target is from %s",
        repository_region(repository), moment);
}

bool backup_follows(struct repository *repository, int64_t at_ms, const char *series,
                    uint64_t index) {
    Redoubt__Backup *next = NULL;
    struct name_list list;
    struct err ignored;
    const enum errc code = name_list_read(repository, BACKUPS_FOLDER, &list, &ignored);
    const size_t at = name_list_until(&list, at_ms);
    const bool follows = code == OK && at < list.n &&
                         backup_read(repository, list.names[at], &next, &ignored) == OK &&
                         next->series != NULL && strcmp(next->series, series) == 0 &&
                         next->index <= index;

    redoubt__backup__free_unpacked(next, NULL);
    name_list_free(&list);
    return follows;
}

enum errc backup_choose(struct repository *repository, int64_t at_ms, char ret[NUMBERED_NAME],
                        struct err *err) {
    struct name_list list;
    enum errc code = name_list_read(repository, BACKUPS_FOLDER, &list, err);
    const size_t n = name_list_until(&list, at_ms);

    ret[0] = '\0';
    if (n > 0) {
        memcpy(ret, list.names[n - 1], NUMBERED_NAME);
    }
    if (code == OK && list.n == 0) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND, "the target holds no backup of region %s",
                       repository_region(repository));
    } else if (code == OK && ret[0] == '\0') {
        code = none_so_early(repository, list.names[0], err);
    }
    name_list_free(&list);
    return code;
}

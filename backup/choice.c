#include "backup/choice.h"

#include "backup/manifest.h"
#include "base/iso_time.h"

#include <string.h>

static enum errc none_so_early(const struct repository *repository, const char *first,
                               struct err *err) {
    char moment[ISO_TIME];
    uint64_t number;
    int64_t made_ms = 0;

    CHECK(numbered_name_read(first, &number, &made_ms));
    iso_time_ms(made_ms, moment);
    return err_set(
        err, ERR_RESOURCE_NOT_FOUND,
        "region %s cannot be restored to that time: its oldest backup in the target is from %s",
        repository_region(repository), moment);
}

/* Returns the position after the last backup that was taken at or before `at_ms`. Backups are
 * ordered by number, so a clock jump does not change their order. */
static size_t count_until(const struct name_list *list, int64_t at_ms) {
    size_t n = list->n;

    for (; n > 0; n--) {
        uint64_t number;
        int64_t made_ms = 0;
        CHECK(numbered_name_read(list->names[n - 1], &number, &made_ms));
        if (made_ms <= at_ms) {
            break;
        }
    }
    return n;
}

bool backup_follows(struct repository *repository, int64_t at_ms, const char *series,
                    uint64_t index) {
    Redoubt__Backup *next = NULL;
    struct name_list list;
    struct err ignored;
    const enum errc code = name_list_read(repository, BACKUPS_FOLDER, &list, &ignored);
    const size_t at = count_until(&list, at_ms);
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
    const size_t n = count_until(&list, at_ms);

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

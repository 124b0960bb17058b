#include "backup/target/target.h"

#include "backup/target/folder_worker.h"
#include "base/metrics.h"

#include <string.h>

bool target_part_is_valid(const char *part, size_t len) {
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

    return len > 0 && len <= TARGET_NAME && part[0] != '.' && strspn(part, allowed) >= len;
}

enum errc target_open(const struct target_options *options, struct target **ret, struct err *err) {
    static const char s3[] = "s3://";

    if (options->place == NULL || options->place[0] == '\0') {
        return err_set(err, ERR_INVALID_PARAMETER, "no backup target is set");
    }
    if (strncmp(options->place, s3, strlen(s3)) == 0) {
        return s3_target_open(options, ret, err);
    }
    if (strstr(options->place, "://") != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s: a target must be the path of a folder, or s3://BUCKET/PREFIX",
                       options->place);
    }
    return options->uses_worker ? folder_worker_open(options, ret, err)
                                : folder_target_open(options, ret, err);
}

void target_close(struct target *target) {
    if (target != NULL) {
        target->kind->close(target);
    }
}

enum errc target_put(struct target *target, const char *name, const void *data, size_t len,
                     struct err *err) {
    const enum errc code = target->kind->put(target, name, data, len, err);

    metric_add(METRIC_BACKUP_SENT, code == OK ? (int64_t)len : 0);
    return code;
}

enum errc target_get(struct target *target, const char *name, struct buf *ret, struct err *err) {
    return target->kind->get(target, name, ret, err);
}

enum errc target_remove(struct target *target, const char *name, struct err *err) {
    return target->kind->remove(target, name, err);
}

enum errc target_list(struct target *target, const char *folder, target_list_fn *each, void *arg,
                      struct err *err) {
    return target->kind->list(target, folder, each, arg, err);
}

enum errc target_check(struct target *target, const char *folder, struct err *err) {
    return target->kind->check(target, folder, err);
}

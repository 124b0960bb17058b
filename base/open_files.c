#include "base/open_files.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>

enum {
    FILES_MAX = 1024 * 1024,
    /* The store and the rest of the node each get a quarter of the open file limit, within the
     * bounds below. */
    SHARE = 4,
    SHARE_MIN = 128,
    STORE_MAX = 512,
    NODE_MAX = 256,
};

enum errc open_files_raise(struct err *err) {
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0) {
        return err_set(err, ERR_IO, "cannot read the limit of open files: %s",
                       strerrordesc_np(errno));
    }
    if (files.rlim_cur < FILES_MAX && files.rlim_cur < files.rlim_max) {
        files.rlim_cur = files.rlim_max < FILES_MAX ? files.rlim_max : FILES_MAX;
        if (setrlimit(RLIMIT_NOFILE, &files) != 0) {
            return err_set(err, ERR_IO, "cannot raise the limit of open files: %s",
                           strerrordesc_np(errno));
        }
    }
    return OK;
}

size_t open_files_limit(void) {
    struct rlimit files;

    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    return files.rlim_cur < FILES_MAX ? files.rlim_cur : FILES_MAX;
}

static size_t share_of(size_t most) {
    const size_t share = open_files_limit() / SHARE;

    return share < SHARE_MIN ? SHARE_MIN : share > most ? most : share;
}

size_t open_files_of_store(void) {
    return share_of(STORE_MAX);
}

size_t open_files_of_node(void) {
    return share_of(NODE_MAX);
}

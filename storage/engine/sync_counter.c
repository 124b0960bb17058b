#include "storage/engine/sync_counter.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/disk_space.h"
#include "base/folder.h"

/* The file holds "RDBW", the u32 CRC-32C of the count, and the u64 count, in little-endian order.
 * These bytes fit into one disk sector. */
enum { SYNC_COUNTER_SIZE = 16 };
static const uint8_t sync_counter_magic[4] = {'R', 'D', 'B', 'W'};

enum errc sync_counter_open(struct sync_counter *sync_counter, const char *folder, bool create,
                            uint64_t *ret_count, struct err *err) {
    char path[PATH_MAX];
    uint8_t bytes[SYNC_COUNTER_SIZE];
    ssize_t got;
    int fd;
    enum errc code = folder_path(path, folder, SYNC_COUNTER_FILE, NULL, err);

    if (code != OK) {
        return code;
    }
    fd = open(path, O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0600);
    if (fd < 0 && errno == ENOENT && !create) {
        *ret_count = 0;
        return OK;
    }
    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot open %s: %s", path, strerror(errno));
    }
    got = pread(fd, bytes, sizeof(bytes), 0);
    if (got < 0) {
        code = err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
        (void)close(fd);
        return code;
    }
    sync_counter->fd = fd;
    *ret_count = 0;
    if (got == (ssize_t)sizeof(bytes) && memcmp(bytes, sync_counter_magic, 4) == 0 &&
        get_le32(bytes + 4) == crc32c(0, bytes + 8, 8)) {
        *ret_count = get_le64(bytes + 8);
    }
    return OK;
}

enum errc sync_counter_set(struct sync_counter *sync_counter, uint64_t count, struct err *err) {
    uint8_t bytes[SYNC_COUNTER_SIZE];
    ssize_t put;

    if (sync_counter->fd < 0) {
        return OK;
    }
    memcpy(bytes, sync_counter_magic, sizeof(sync_counter_magic));
    put_le64(bytes + 8, count);
    put_le32(bytes + 4, crc32c(0, bytes + 8, 8));
    do {
        put = pwrite(sync_counter->fd, bytes, sizeof(bytes), 0);
    } while (put < 0 && errno == EINTR);
    if (put != (ssize_t)sizeof(bytes)) {
        return err_set(err, put < 0 && disk_errno_is_full(errno) ? ERR_DISK_FULL : ERR_IO,
                       "cannot write %s: %s", SYNC_COUNTER_FILE,
                       put < 0 ? strerror(errno) : "short write");
    }
    return OK;
}

void sync_counter_close(struct sync_counter *sync_counter) {
    if (sync_counter->fd >= 0) {
        (void)close(sync_counter->fd);
        sync_counter->fd = -1;
    }
}

#include "server/config/node_identity.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/world.h"
#include "crypto/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { IDENTITY_BYTES = 8, IDENTITY_TEXT = 2 * IDENTITY_BYTES };

static enum errc identity_read(int fd, const char *path, uint64_t *ret, struct err *err) {
    uint8_t raw[IDENTITY_BYTES];
    char text[IDENTITY_TEXT];

    if (read(fd, text, sizeof(text)) != (ssize_t)sizeof(text) ||
        !hex_decode(text, sizeof(text), raw, sizeof(raw)) || get_le64(raw) == 0) {
        return err_set(err, ERR_CORRUPT, "%s does not hold a node id", path);
    }
    *ret = get_le64(raw);
    return OK;
}

/* The id must be on disk before any other node learns it. */
static enum errc identity_write(const char *path, uint64_t id, struct err *err) {
    uint8_t raw[IDENTITY_BYTES];
    char text[IDENTITY_TEXT + 1];

    put_le64(raw, id);
    hex_encode(raw, sizeof(raw), text);
    return key_file_replace(path, KEY_FILE_PRIVATE, text, IDENTITY_TEXT, err);
}

static enum errc identity_make(const char *path, uint64_t *ret, struct err *err) {
    uint8_t raw[IDENTITY_BYTES];

    world_random(world_system(), raw, sizeof(raw));
    raw[IDENTITY_BYTES - 1] |= 1; /* 0 is not a valid id */
    *ret = get_le64(raw);
    return identity_write(path, *ret, err);
}

enum errc node_identity_restore(const char *data, uint64_t id, struct err *err) {
    char path[PATH_MAX];
    enum errc code = folder_path(path, data, "node-id", NULL, err);

    if (code != OK || access(path, F_OK) == 0) {
        return code;
    }
    return errno == ENOENT ? identity_write(path, id, err)
                           : err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
}

enum errc node_identity_load(const char *data, uint64_t *ret, struct err *err) {
    char path[PATH_MAX];
    enum errc code = folder_path(path, data, "node-id", NULL, err);
    int fd;

    if (code != OK) {
        return code;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? identity_make(path, ret, err)
                               : err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
    }
    code = identity_read(fd, path, ret, err);
    (void)close(fd);
    return code;
}

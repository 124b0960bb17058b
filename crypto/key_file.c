#include "crypto/key_file.h"

#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/text_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

/* Tags of an access list (acl(5)); the kernel's headers keep them to itself. */
enum { ACCESS_OWNER = 0x01, ACCESS_USER = 0x02, ACCESS_GROUP = 0x04, ACCESS_MASK = 0x10 };
enum { ACCESS_LIST_MAX = 16 }; /* entries; a longer one names others */

static enum errc fail(struct err *err, const char *what, const char *path) {
    return err_set(err, ERR_IO, "cannot %s %s: %s", what, path, strerrordesc_np(errno));
}

/* Whole or not at all: the content gets the name only when it is on disk, by a link, which never
 * replaces what is there. */
static enum errc give_name(const char *temporary, const char *path, struct err *err) {
    enum errc errc;

    CRASHPOINT(KEY_FILE_WRITTEN);
    if (link(temporary, path) != 0) {
        return errno == EEXIST ? err_set(err, ERR_RESOURCE_EXISTS,
                                         "%s exists already and was not overwritten", path)
                               : fail(err, "create", path);
    }
    errc = folder_sync_of(path, err);
    if (errc != OK) {
        (void)unlink(path);
    }
    return errc;
}

/* In place of what has the name. */
static enum errc take_name(const char *temporary, const char *path, struct err *err) {
    CRASHPOINT(KEY_FILE_WRITTEN);
    if (rename(temporary, path) != 0) {
        return fail(err, "write", path);
    }
    CRASHPOINT(KEY_FILE_RENAMED);
    return folder_sync_of(path, err);
}

/* What root replaces, a service can still read: the new file gets the old one's owner, and the
 * right of its group to read where that is allowed. */
static bool keep_owner(int fd, const char *path, mode_t mode) {
    struct stat old;

    if (geteuid() != 0 || lstat(path, &old) != 0 || !S_ISREG(old.st_mode) ||
        (old.st_uid == 0 && old.st_gid == getegid())) {
        return true;
    }
    if (fchown(fd, old.st_uid, old.st_gid) != 0) {
        return true; /* root of a container, or of a share, may lack the right */
    }
    return old.st_uid != 0 || (old.st_mode & S_IRGRP) == 0 || fchmod(fd, mode | S_IRGRP) == 0;
}

/* Whoever could read a public file can read its replacement, whatever this process's umask is. */
static bool keep_readers(int fd, const char *path, enum key_file_kind kind) {
    struct stat old;

    return kind != KEY_FILE_PUBLIC || lstat(path, &old) != 0 || !S_ISREG(old.st_mode) ||
           (old.st_mode & S_IROTH) == 0 || fchmod(fd, 0644) == 0;
}

/* Writes it under another name, which `name_fn` exchanges for the right one. */
static enum errc make_file(const char *path, enum key_file_kind kind, const void *data, size_t len,
                           enum errc (*name_fn)(const char *, const char *, struct err *),
                           struct err *err) {
    mode_t mode = kind == KEY_FILE_PRIVATE ? 0600 : 0644;
    char temporary[PATH_MAX];
    bool is_written;
    enum errc errc;
    int fd;

    if (snprintf(temporary, sizeof(temporary), "%s.new", path) >= (int)sizeof(temporary)) {
        errno = ENAMETOOLONG;
        return fail(err, "create", path);
    }
    (void)unlink(temporary); /* of an attempt that was cut short */
    fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0) {
        return fail(err, "create", path);
    }
    is_written = keep_owner(fd, path, mode) && keep_readers(fd, path, kind) &&
                 file_write_synced(fd, data, len);
    errc = is_written ? OK : fail(err, "write", path);
    if (close(fd) != 0 && errc == OK) {
        errc = fail(err, "write", path);
    }
    if (errc == OK) {
        errc = name_fn(temporary, path, err);
    }
    (void)unlink(temporary);
    return errc;
}

enum errc key_file_create(const char *path, enum key_file_kind kind, const void *data, size_t len,
                          struct err *err) {
    if (access(path, F_OK) == 0) {
        return err_set(err, ERR_RESOURCE_EXISTS, "%s exists already and was not overwritten", path);
    }
    return make_file(path, kind, data, len, give_name, err);
}

enum errc key_file_replace(const char *path, enum key_file_kind kind, const void *data, size_t len,
                           struct err *err) {
    return make_file(path, kind, data, len, take_name, err);
}

/* What the file's group may do: read what root has given it, nothing else. */
static bool group_may(const struct stat *st, unsigned rights) {
    return rights == 0 || (rights == S_IROTH && st->st_uid == 0);
}

/* A file that systemd hands over as a credential may belong to root and have an access list with
 * our user in it. The group's bits of the mode are then the most that the list gives to anybody.
 * False: there is no list, and *ret is left alone. */
static bool read_access_list(int fd, const struct stat *st, bool *ret_is_open) {
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[ACCESS_LIST_MAX];
    } list;
    const size_t size = sizeof(list.header);
    ssize_t len = fgetxattr(fd, "system.posix_acl_access", &list, sizeof(list));

    if (len < 0 && errno != ERANGE) {
        return false;
    }
    *ret_is_open = len < (ssize_t)size || le32toh(list.header.a_version) != POSIX_ACL_XATTR_VERSION;
    for (size_t i = 0; !*ret_is_open && i < ((size_t)len - size) / sizeof(list.entries[0]); i++) {
        const struct posix_acl_xattr_entry *entry = &list.entries[i];
        unsigned tag = le16toh(entry->e_tag), rights = le16toh(entry->e_perm);
        bool is_ours = tag == ACCESS_OWNER || tag == ACCESS_MASK ||
                       (tag == ACCESS_USER && le32toh(entry->e_id) == geteuid()) ||
                       (tag == ACCESS_GROUP && group_may(st, rights));
        *ret_is_open = !is_ours && rights != 0;
    }
    return true;
}

static bool is_open_to_others(int fd, const struct stat *st) {
    const unsigned rights = (st->st_mode & S_IRWXG) >> 3;
    bool is_open = true;

    if ((st->st_mode & S_IRWXO) != 0 || rights == 0) {
        return (st->st_mode & S_IRWXO) != 0;
    }
    return read_access_list(fd, st, &is_open) ? is_open : !group_may(st, rights);
}

static enum errc check_file(int fd, const char *path, enum key_file_kind kind, size_t max,
                            size_t *ret_size, struct err *err) {
    struct stat st;

    if (fstat(fd, &st) != 0) {
        return fail(err, "stat", path);
    }
    if (!S_ISREG(st.st_mode)) {
        return err_set(err, ERR_IO, "%s is not a regular file", path);
    }
    if (kind == KEY_FILE_PRIVATE && is_open_to_others(fd, &st)) {
        return err_set(err, ERR_IO,
                       "%s holds a key and is open to group or others: its mode must be 0600, or "
                       "0640 if root owns it",
                       path);
    }
    if (st.st_size < 0 || (uintmax_t)st.st_size > max) {
        return err_set(err, ERR_CORRUPT, "%s is larger than %zu bytes", path, max);
    }
    *ret_size = (size_t)st.st_size;
    return OK;
}

enum errc key_file_read_bytes(const char *path, enum key_file_kind kind, size_t max,
                              struct secret *ret, struct err *err) {
    struct secret content = {NULL, 0};
    size_t size = 0, got = 0;
    enum errc errc;
    int fd;

    /* Not blocking: a FIFO must not hold the start up. */
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd < 0) {
        return fail(err, "open", path);
    }
    errc = check_file(fd, path, kind, max, &size, err);
    if (errc != OK) {
        goto out;
    }
    if (!secret_init(&content, size)) {
        errc = err_default(err, ERR_NO_MEMORY);
        goto out;
    }
    while (got < size) {
        ssize_t n = read(fd, content.data + got, size - got);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            errc = n < 0 ? fail(err, "read", path)
                         : err_set(err, ERR_IO, "%s became shorter while it was read", path);
            goto out;
        }
        got += (size_t)n;
    }
    *ret = content;
    content = (struct secret){NULL, 0};
out:
    secret_fini(&content);
    (void)close(fd);
    return errc;
}

enum errc key_file_read(const char *path, enum key_file_kind kind, size_t max, struct secret *ret,
                        struct err *err) {
    struct secret text = {NULL, 0};
    struct err why;
    enum errc code = key_file_read_bytes(path, kind, max, &text, err);

    if (code == OK && text_decode(&text, &why) != OK) {
        code = err_set(err, ERR_CORRUPT, "%s: %s", path, why.message);
    }
    if (code == OK) {
        *ret = text;
    } else {
        secret_fini(&text);
    }
    return code;
}

#include "server/setup/site.h"

#include "base/folder.h"
#include "crypto/key_file.h"
#include "server/command/args.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* These values must match packaging/redoubt.service. */
#define SERVICE_USER  "redoubt"
#define SERVICE_STATE "/var/lib/redoubt"

enum { NAME_ROOM = 128 }; /* bytes of a path that are reserved for the file name */

static enum errc fail(struct err *err, const char *what, const char *path) {
    return err_set(err, ERR_IO, "cannot %s %s: %s", what, path, strerror(errno));
}

static bool is_there(const char *path) {
    struct stat st;

    return lstat(path, &st) == 0;
}

enum errc act_as_owner(const char *folder, struct err *err) {
    struct stat st;

    if (stat(folder, &st) != 0) {
        return fail(err, "access", folder);
    }
    if (getuid() == 0 && (setegid(st.st_gid) != 0 || seteuid(st.st_uid) != 0)) {
        const enum errc code = fail(err, "act as the owner of", folder);
        act_as_self();
        return code;
    }
    return OK;
}

void act_as_self(void) {
    CHECK(seteuid(getuid()) == 0 && setegid(getgid()) == 0);
}

/* An existing folder keeps its owner and mode. */
static enum errc make_folder(const char *path, mode_t mode, uid_t uid, gid_t gid, struct err *err) {
    enum errc code;

    if (is_there(path)) {
        return OK;
    }
    code = folder_make(path, err);
    return code == OK && (chown(path, uid, gid) != 0 || chmod(path, mode) != 0)
               ? fail(err, "set the owner of", path)
               : code;
}

static enum errc open_service(struct site *site, struct err *err) {
    enum errc code;

    if (geteuid() != 0) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "only root can set up the service in " CONFIG_FOLDER
                       ": use sudo, or name a folder of your own with --dir");
    }
    if (child_user_find(SERVICE_USER, &site->user, NULL) != OK) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "this machine has no user " SERVICE_USER
                       ": install the package, or name a folder with --dir");
    }
    site->is_service = true;
    (void)snprintf(site->folder, sizeof(site->folder), CONFIG_FOLDER);
    (void)snprintf(site->data, sizeof(site->data), SERVICE_STATE "/data");
    code = make_folder(site->folder, 0755, 0, 0, err);
    code =
        code == OK ? make_folder(SERVICE_STATE, 0700, site->user.uid, site->user.gid, err) : code;
    code = code == OK ? act_as_owner(SERVICE_STATE, err) : code;
    code = code == OK ? folder_make(site->data, err) : code;
    act_as_self();
    return code;
}

static enum errc open_folder(const char *folder, char out[PATH_MAX], struct err *err) {
    const enum errc code = folder_make(folder, err);

    if (code == OK && realpath(folder, out) == NULL) {
        return fail(err, "find", folder);
    }
    return code == OK && strlen(out) >= PATH_MAX - NAME_ROOM
               ? err_set(err, ERR_IO, "the path %.200s is too long", folder)
               : code;
}

enum errc site_open(struct site *site, const char *folder, const char *data, struct err *err) {
    char inside[PATH_MAX];
    enum errc code;

    *site = (struct site){.has_data_inside = folder != NULL && data == NULL};
    buf_init(&site->made, LIMIT_INVITATION);
    code = folder != NULL ? open_folder(folder, site->folder, err) : open_service(site, err);
    if (code != OK) {
        return code;
    }
    (void)site_path(site, SETUP_CONFIG, site->config);
    return folder != NULL
               ? open_folder(data != NULL ? data : site_path(site, "data", inside), site->data, err)
               : OK;
}

/* Deletes only the node's own files, because the folder may contain other files. */
static void remove_data(const char *data) {
    static const char *const names[] = {"store", "members", "node-id", "doubt", "peers"};
    char path[PATH_MAX];
    enum errc code = act_as_owner(data, NULL);

    for (size_t i = 0; code == OK && i < ARRAY_LEN(names); i++) {
        code = folder_path(path, data, names[i], NULL, NULL);
        code = code == OK ? folder_remove(path, NULL) : code;
    }
    act_as_self();
}

void site_close(struct site *site, bool is_kept) {
    for (size_t at = 0; !is_kept && at < site->made.len;) {
        const char *path = (const char *)site->made.data + at;
        (void)unlink(path);
        at += strlen(path) + 1;
    }
    if (!is_kept && site->has_made_data) {
        remove_data(site->data);
    }
    buf_fini(&site->made);
}

bool site_has_data(const struct site *site) {
    char path[PATH_MAX];

    return (folder_path(path, site->data, "node-id", NULL, NULL) == OK && is_there(path)) ||
           (folder_path(path, site->data, "store", NULL, NULL) == OK && is_there(path));
}

enum errc site_check_new(const struct site *site, struct err *err) {
    if (is_there(site->config) || site_has_data(site)) {
        return err_set(err, ERR_RESOURCE_EXISTS,
                       "this machine has a node already (%s). Nothing was changed",
                       is_there(site->config) ? site->config : site->data);
    }
    return OK;
}

void site_claim_data(struct site *site) {
    site->has_made_data = !site_has_data(site);
    if (site->has_made_data) {
        remove_data(site->data); /* a new node must not inherit the peers of a former one */
    }
}

const char *site_path(const struct site *site, const char *name, char out[PATH_MAX]) {
    CHECK(folder_path(out, site->folder, name, NULL, NULL) == OK);
    return out;
}

enum errc site_adopt(struct site *site, enum setup_kind kind, const char *name, enum errc made,
                     struct err *err) {
    const bool is_servers = site->is_service && kind == SETUP_PRIVATE;
    char path[PATH_MAX];

    if (made != OK && (made != ERR_RESOURCE_EXISTS || !site->is_resumed)) {
        return made;
    }
    (void)site_path(site, name, path);
    if (made == OK) {
        buf_append(&site->made, path, strlen(path) + 1);
    }
    if ((is_servers && chown(path, 0, site->user.gid) != 0) ||
        chmod(path, kind == SETUP_PUBLIC ? 0644
                    : is_servers         ? 0640
                                         : 0600) != 0) {
        return fail(err, "set the mode of", path);
    }
    return OK;
}

enum errc site_put(struct site *site, enum setup_kind kind, const char *name, const void *data,
                   size_t len, struct err *err) {
    char path[PATH_MAX];
    enum errc code;

    if (name[0] == '\0' || name[0] == '.' || strlen(name) >= NAME_ROOM - 1 ||
        strchr(name, '/') != NULL) {
        return err_set(err, ERR_MALFORMED, "'%s' is not a valid name for a node's file", name);
    }
    code = key_file_create(site_path(site, name, path), KEY_FILE_PRIVATE, data, len, err);
    return site_adopt(site, kind, name, code, err);
}

/* The location and ownership of a new node's files: either the folders of the systemd service, or a
 * folder that the user names. Existing files are never overwritten, and a command that fails can
 * delete the files that it created. One thread. */
#ifndef SERVER_SETUP_SITE_H
#define SERVER_SETUP_SITE_H

#include "base/child.h"
#include "server/setup/setup.h"

#include <limits.h>

struct site {
    bool is_service, has_data_inside;
    struct child_user user; /* the user that runs the service */
    char folder[PATH_MAX], config[PATH_MAX], data[PATH_MAX];
    bool is_resumed; /* Existing files are accepted, because an earlier attempt created them. */
    bool has_made_data;
    struct buf made; /* the paths of the created files, each terminated by a zero */
};

/* Creates the folders. Without `folder` the service's folders are used, which requires root.
 * Without `data` the data folder is inside `folder`. Call site_close even after a failure. */
MUSTCHECK enum errc site_open(struct site *site, const char *folder, const char *data,
                              struct err *err);
/* Deletes the files that this command created, unless `is_kept`. */
void site_close(struct site *site, bool is_kept);
bool site_has_data(const struct site *site);
/* Returns ERR_RESOURCE_EXISTS if a configuration or a node's data exists already. */
MUSTCHECK enum errc site_check_new(const struct site *site, struct err *err);

/* Builds the path of a file in the configuration folder. Returns `out`. */
const char *site_path(const struct site *site, const char *name, char out[PATH_MAX]);
MUSTCHECK enum errc site_put(struct site *site, enum setup_kind kind, const char *name,
                             const void *data, size_t len, struct err *err);
/* Sets the owner and mode of a file that the caller created at site_path(), and records the file so
 * that site_close can delete it. `made` is the result of creating the file, and is returned if it
 * is an error. ERR_RESOURCE_EXISTS is ignored if `site->is_resumed` is set. */
MUSTCHECK enum errc site_adopt(struct site *site, enum setup_kind kind, const char *name,
                               enum errc made, struct err *err);
/* Call this before creating the node's data. If the data folder has no data yet, site_close will
 * delete the new data after a failure. */
void site_claim_data(struct site *site);

/* If the process runs as root, switches to the folder's owner until act_as_self is called. New
 * files then belong to the owner, who also cannot redirect a write by root with a symlink. */
MUSTCHECK enum errc act_as_owner(const char *folder, struct err *err);
void act_as_self(void);

#endif

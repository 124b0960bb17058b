/* The request to a child process that reads the region's backups for the server.
 *
 * The child is this same program, even after an upgrade has replaced it on disk, so the two can
 * exchange the struct as it is. The struct must contain no pointer. It travels through a pipe, so
 * no key reaches a command line, the environment or a file. */
#ifndef BACKUP_MANAGER_CHILD_REQUEST_H
#define BACKUP_MANAGER_CHILD_REQUEST_H

#include "backup/manager/backup_manager.h"
#include "base/child.h"
#include "net/proxy.h"

#include <limits.h>

struct child_request {
    char region[LIMIT_REGION_NAME + 1];
    char target[LIMIT_BACKUP_TARGET];
    char credentials[PATH_MAX];
    bool is_keys_only;
    char folder[PATH_MAX];      /* the scratch folder of a verification, or else the data folder */
    char backup[NUMBERED_NAME]; /* the backup to verify, or "" */
    int64_t at_ms;              /* the time to compare with the present */
    uint64_t disk_reserve;
    struct proxy_settings proxy;
    struct keyring_keys keys;
};

/* All borrowed. */
struct child_task {
    const char *command; /* the hidden subcommand */
    const char *purpose; /* completes "the process that" in an error */
    const char *folder;
    const char *backup; /* may be NULL */
    int64_t at_ms;
    size_t output_max;
    unsigned timeout_ms;
    const atomic_bool *is_cancelled;
};

/* Runs the child. The caller owns *ret, which is the child's output. Returns ERR_UNAVAILABLE if the
 * child was cancelled or did not finish. Any thread may call this function. */
MUSTCHECK enum errc child_request_run(const struct backup_manager_options *options,
                                      const struct child_task *task, struct secret *ret,
                                      struct err *err);
/* In the child, reads the request and prepares the process. Returns NULL after a failure. Free the
 * result with locked_free. */
struct child_request *child_request_receive(void);

#endif

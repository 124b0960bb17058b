/* Opens a region's backups for a command, without a running server. This module finds the backup
 * target (a folder or bucket) and the root keys that decrypt the backups. */
#ifndef SERVER_CLI_BACKUP_SOURCE_H
#define SERVER_CLI_BACKUP_SOURCE_H

#include "backup/detour.h"
#include "backup/manager/child_request.h"
#include "backup/recovery.h"
#include "server/command/command.h"

#define BACKUP_SOURCE_OPTIONS                                                                      \
    OPT_NODE,                                                                                      \
        OPT(ARG_FOLDER, "from", "TARGET",                                                          \
            "Read this folder or s3://BUCKET/PREFIX instead of [backup] target"),                  \
        OPT(ARG_FILE, "recovery-key", "FILE",                                                      \
            "Decrypt with this private recovery key instead of the root key",                      \
            .keeps_abbreviations = true),                                                          \
        OPT(ARG_FILE, "root-key", "FILE",                                                          \
            "Decrypt with this file too, such as the root key of a replaced site")
#define BACKUP_AT                                                                                  \
    OPT(ARG_TIME, "at", "TIME", "Restore the state of this time instead of the latest state")
/* The initializer of a struct backup_source for a command with BACKUP_SOURCE_OPTIONS. */
#define BACKUP_SOURCE_OF(cli)                                                                      \
    {                                                                                              \
        .config = (cli)->server.config, .region = arg_text(cli, "of"),                             \
        .from = arg_text(cli, "from"), .recovery_key = arg_text(cli, "recovery-key"),              \
        .former_key = arg_text(cli, "root-key")                                                    \
    }

struct backup_source {
    /* The caller sets the next members and zeroes the rest. The pointers are borrowed. */
    const struct config *config;
    const char *region;       /* whose backups are read, or NULL for the node's own region */
    const char *from;         /* the target, or NULL for [backup] target */
    const char *recovery_key; /* a private key's file, or NULL to use [keys] root_key */
    const char *former_key;   /* a further root key's file, or NULL */
    /* If the server has started this process, its request holds the root keys. Otherwise NULL. */
    const struct child_request *request;

    struct keyring *keyring;
    struct repository *repository;
    struct recovered *roots; /* the root keys that are available */
    bool lacks_root;         /* a root key was needed that is not in `roots` */
};

/* May prompt for a passphrase. *source must stay at the same address until it is closed. */
MUSTCHECK enum errc backup_source_open(struct backup_source *source, struct err *err);
/* Closes the source and returns `code`. Call this even if backup_source_open failed or was never
 * called. `code` and `err` are the command's result. If the command failed because a root key or
 * the backups are missing, advice is appended to `err`. */
MUSTCHECK enum errc backup_source_close(struct backup_source *source, enum errc code,
                                        struct err *err);

/* Refuses an --at that is in the future. */
command_fn backup_check_time;
/* Returns the value of --at, or REBUILD_LATEST if the option was not given. */
int64_t backup_time(const struct cli *cli);
/* Rebuilds the region's state from the backups with state_rebuild_around (backup/detour.h). Shows
 * the progress on a terminal. */
MUSTCHECK enum errc backup_source_rebuild(struct backup_source *source,
                                          struct rebuild_options options, struct rebuilt *ret,
                                          struct detour *ret_detour, struct err *err);

/* Loads the root keys that the state in `engine` needs, and copies them to *ret. The caller must
 * wipe *ret. The active key comes first. A second key follows if some data is still encrypted under
 * that key. *ret_lost counts the KMS keys and secrets that neither key decrypts. Returns ERR_CRYPTO
 * if the active key is not available. */
MUSTCHECK enum errc backup_source_roots(struct backup_source *source, struct engine *engine,
                                        struct root_keys *ret, uint64_t *ret_lost, struct err *err);
/* Like backup_source_roots, but only loads the keyring. `arg` is the struct backup_source. */
MUSTCHECK enum errc backup_source_hold_roots(void *arg, struct engine *engine, struct err *err);

#endif

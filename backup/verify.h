/* Verifies a backup by restoring it into a scratch folder and decrypting every value. */
#ifndef BACKUP_VERIFY_H
#define BACKUP_VERIFY_H

#include "backup/manifest.h"
#include "storage/engine/engine.h"

#include <stdatomic.h>
#include <stdbool.h>

/* This object names the last backup that the server has verified. */
#define PROVEN_OBJECT "proven"
enum { PROVEN_MAX = 1024 };

/* *ret is NULL if the object is missing or unreadable, which counts as no verification. Free *ret
 * with redoubt__proven__free_unpacked. */
MUSTCHECK enum errc proven_read(struct repository *repository, Redoubt__Proven **ret,
                                struct err *err);

struct verify_options {
    struct repository *repository; /* all pointers are borrowed */
    const char *region;
    struct keyring *keyring; /* the region's keyring, unsealed */
    const char *scratch;     /* a folder that is created for the restored store, then removed */
    const char *backup;      /* NULL: the newest backup */
    const atomic_bool *is_cancelled; /* may be NULL */
    /* Adds the root keys of the restored state to the keyring before the values are decrypted. NULL
     * if the keyring has these keys already. */
    enum errc (*hold_roots)(void *arg, struct engine *engine, struct err *err);
    void *hold_roots_arg;
    /* A region can die after a backup is complete and before the log up to that backup is sent.
     * Such a backup restores whole. Only the server knows that it has sent its log. */
    bool may_lack_log;
};

struct proof {
    char backup[NUMBERED_NAME];
    int64_t made_ms;
    uint64_t secrets, values; /* secrets that were read, and values that were decrypted */
    /* Counts the values that cannot be decrypted because their KMS key is disabled or deleted. */
    uint64_t closed;
    int64_t moment_ms; /* date of the last change that the log replay restored */
    /* True if replaying the log on the previous backup gave this backup's state. False if that
     * check was skipped, because the series has no previous backup with an available root key. */
    bool is_log_proven;
    /* If the check was skipped because of `may_lack_log`, this is the date at which the log after
     * the previous backup ends. Otherwise it is 0. */
    int64_t log_end_ms;
};

/* Returns ERR_CORRUPT if a check fails, and the errors of state_rebuild. */
MUSTCHECK enum errc backup_verify(const struct verify_options *options, struct proof *ret,
                                  struct err *err);

#endif

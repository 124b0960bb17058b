/* Reads secrets with their values from a state that was rebuilt from a backup (backup/rebuild.h),
 * and encodes them for the operation RestoreBackupSecrets. One thread. */
#ifndef API_RESTORE_PAST_SECRETS_H
#define API_RESTORE_PAST_SECRETS_H

#include "backup/later_guards.h"
#include "base/buf.h"
#include "base/errc.h"
#include "crypto/keyring.h"
#include "storage/groups/groups.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>

/* All borrowed. */
struct past_source {
    const struct view *view;
    struct keyring *keyring; /* holds the root key of the rebuilt state */
    const char *region;
    /* The secrets may be restored in another region, so they name `region` like any other. */
    bool may_travel;
    const Redoubt__Groups *groups; /* the running region's failover groups; may be NULL */
    /* Returns true if an undo is about to restore the item of this name. May be NULL. */
    bool (*returns_cb)(const void *arg, const char *item);
    const void *returns_arg;
    const struct later_guards *later; /* may be NULL */
    bool restores_settings;           /* see PastSecret */
};

/* Tracks progress through a secret that needs several requests. Must be zeroed initially. */
struct past_place {
    size_t values;
    bool is_done;
};

/* Appends the secret to the encoded PastSecrets message in `out`, with as many values as fit within
 * out->cap. The current value comes first. While place->is_done is false, call again with an empty
 * buffer to get the remaining values. If `is_bare` is set, no values are written. Returns
 * ERR_RESOURCE_NOT_FOUND if the secret does not exist. */
MUSTCHECK enum errc past_secret_write(const struct past_source *source, const char *account,
                                      const char *name, bool is_bare, struct past_place *place,
                                      struct buf *out, struct err *err);

#endif

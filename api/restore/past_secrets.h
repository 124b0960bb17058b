/* Secrets of a rebuilt state (backup/rebuild.h) with their values, as the admin endpoint
 * secret_restore_endpoint.h takes them. One thread. */
#ifndef API_RESTORE_PAST_SECRETS_H
#define API_RESTORE_PAST_SECRETS_H

#include "base/buf.h"
#include "base/errc.h"
#include "crypto/keyring.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>

/* All borrowed. */
struct past_source {
    const struct view *view;
    struct keyring *keyring; /* with the root key of then */
    const char *region;
};

/* How much of one secret has been written. All zero: nothing. */
struct past_place {
    size_t values;
    bool is_done;
};

/* Appends the secret to encoded PastSecrets, with as many of its values as there is room for below
 * out->cap, those in force first; the rest goes into another one. Nothing is written where `out` is
 * full already. `is_bare`: without values, to ask what is there now. ERR_RESOURCE_NOT_FOUND: there
 * is no such secret. */
MUSTCHECK enum errc past_secret_write(const struct past_source *source, const char *account,
                                      const char *name, bool is_bare, struct past_place *place,
                                      struct buf *out, struct err *err);

#endif

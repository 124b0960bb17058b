/* Somebody's web address that is told things in JSON, signed so that it can know from whom.
 *
 * Each request has the headers
 *
 *     x-redoubt-timestamp: SECONDS since 1970
 *     x-redoubt-signature: v1=HEX(HMAC-SHA256(key, SECONDS "." BODY))
 *
 * and who receives it refuses old ones. The address is https, or of this machine. Any thread. */
#ifndef ROTATION_WEBHOOK_H
#define ROTATION_WEBHOOK_H

#include "base/errc.h"
#include "base/world.h"
#include "net/outbound.h"

#include <stdatomic.h>
#include <stddef.h>

struct webhook;

/* `key_path`: a file of mode 0600 whose first line is the key; "": nothing is signed. `networks`
 * (net/outbound.h) and `world` are borrowed until webhook_free, the rest is copied.
 * Returns owned. ERR_INVALID_PARAMETER, or as key_file_read. */
MUSTCHECK enum errc webhook_new(const char *url, const char *key_path,
                                const live_networks *networks, const struct world *world,
                                struct webhook **ret, struct err *err);
/* Takes NULL too. */
void webhook_free(struct webhook *webhook);

/* Borrowed. */
struct webhook_message {
    const void *body; /* JSON */
    size_t len;
    unsigned timeout_ms;
    const atomic_bool *is_cancelled; /* may be NULL */
};
/* Waits. OK for an answer of 2xx; else as functions_call (rotation/functions.h). */
MUSTCHECK enum errc webhook_post(const struct webhook *webhook,
                                 const struct webhook_message *letter, struct err *err);
/* Whether somebody is there: an OPTIONS request, to which any answer will do that does not deny the
 * address. Of `letter` the last two are used. */
MUSTCHECK enum errc webhook_probe(const struct webhook *webhook,
                                  const struct webhook_message *letter, struct err *err);

#endif

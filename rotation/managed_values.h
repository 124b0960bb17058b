/* The secret's values that a built-in rotation works with, and the master's. */
#ifndef ROTATION_MANAGED_VALUES_H
#define ROTATION_MANAGED_VALUES_H

#include "rotation/database/database.h"
#include "rotation/managed.h"
#include "storage/view.h"

/* How a secret is rotated. */
enum managed_way { MANAGED_SINGLE, MANAGED_ALTERNATING };

/* The secret and its region's state, as they are now. */
struct managed_state {
    const struct managed_context *context;
    struct view *view;
    Redoubt__Secret *secret;
    const Redoubt__Version *pending; /* the run's version */
    enum managed_way way;
};

/* What opens the database; all zero where there is none. */
struct managed_logins {
    struct database_secret next, current, previous, master;
};

/* ERR_INVALID_REQUEST: the rotation's version is not there any more. *ret owned, also its view. */
MUSTCHECK enum errc managed_state_read(const struct managed_context *context,
                                       struct managed_state *ret, struct err *err);
void managed_state_fini(struct managed_state *state); /* takes an all zero one too */

bool managed_is_current(const struct managed_state *state);
/* The plaintext of the version with this label. *ret owned. ERR_INVALID_REQUEST: there is none, or
 * it has no value. */
MUSTCHECK enum errc managed_value(const struct managed_state *state, const char *label,
                                  struct secret *ret, struct err *err);
/* The new one, the current one, and the previous one if it is the same user's. If the new one is
 * current already, `current` is what was so before. *ret owned. */
MUSTCHECK enum errc managed_logins_read(const struct managed_state *state,
                                        struct managed_logins *ret, struct err *err);
/* The master that the current value names, too. Whoever may write a secret could name any master:
 * his secret's own policy has to let the service read it for this secret, it has to be of the same
 * account, and names itself where its credentials are sent. ERR_INVALID_REQUEST says what is
 * missing. */
MUSTCHECK enum errc managed_master_read(const struct managed_state *state,
                                        struct managed_logins *logins, struct err *err);
void managed_logins_fini(struct managed_logins *logins);

/* Reads the current login of a secret outside a rotation, and checks that this region can
 * read the master if the rotation needs one. The context needs only the keyring, the region, the
 * function and the secret's names. *ret is owned. */
MUSTCHECK enum errc managed_login_check(const struct managed_context *context, struct view *view,
                                        const Redoubt__Secret *secret, struct database_secret *ret,
                                        struct err *err);

#endif

/* When a secret's rotation goes on, by its record (from level 6 on). Pure, any thread. */
#ifndef STORAGE_ROTATION_H
#define STORAGE_ROTATION_H

#include "base/errc.h"
#include "storage/record.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stdint.h>

/* When the service is to go on with the secret's rotation by itself; false: never, as it is. What a
 * replica shows is its primary's, and a secret that is scheduled for deletion rests. */
bool rotation_due(const Redoubt__Secret *secret, int64_t *ret_ms);

/* Returns true if an administrator has promoted a replica of the secret, and nobody has decided
 * what becomes of this primary. A rotation would change a password that the other region's clients
 * use, so none begins or continues unless a caller asks for it. The rotation stays due. */
bool rotation_is_paused(const Redoubt__Secret *secret);
/* Returns ERR_INVALID_REQUEST if the region's level does not let a caller override the pause. */
MUSTCHECK enum errc rotation_check_paused(const struct view *view, const Redoubt__Secret *secret,
                                          struct err *err);

/* The one that has not ended. Borrowed; NULL: none. */
const Redoubt__RotationRun *rotation_run(const Redoubt__Secret *secret);

#endif

/* When a secret's rotation goes on, by its record (from level 6 on). Pure, any thread. */
#ifndef STORAGE_ROTATION_H
#define STORAGE_ROTATION_H

#include "base/errc.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

/* When the service is to go on with the secret's rotation by itself; false: never, as it is. What a
 * replica shows is its primary's, and a secret that is scheduled for deletion rests. */
bool rotation_due(const Redoubt__Secret *secret, int64_t *ret_ms);

/* Another region has promoted its replica of the secret, and nobody has decided what becomes of
 * this primary. A rotation here would change a password that the other region's clients use, so
 * none begins or continues. The rotation stays due, and continues after the decision. */
bool rotation_is_paused(const Redoubt__Secret *secret);
/* ERR_INVALID_REQUEST, with the reason and the remedy, if the rotation is paused. */
MUSTCHECK enum errc rotation_check_paused(const Redoubt__Secret *secret, struct err *err);

/* The one that has not ended. Borrowed; NULL: none. */
const Redoubt__RotationRun *rotation_run(const Redoubt__Secret *secret);

#endif

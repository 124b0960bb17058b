#include "storage/rotation.h"

#include "storage/successors.h"

#include <stddef.h>

bool rotation_due(const Redoubt__Secret *secret, int64_t *ret_ms) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const Redoubt__RotationWork *work = secret->rotation_work;

    if (rotation == NULL || !rotation->enabled || rotation->function_arn == NULL ||
        secret->replica_of != NULL || secret->has_deletion_ms) {
        return false;
    }
    if (work == NULL) { /* configured by a release that ran no rotations */
        *ret_ms = rotation->next_rotation_ms;
        return rotation->has_next_rotation_ms;
    }
    *ret_ms = work->due_ms;
    return work->has_due_ms;
}

bool rotation_is_paused(const Redoubt__Secret *secret) {
    const Redoubt__RotationRun *run = rotation_run(secret);

    return successors_pause(secret) && (run == NULL || !run->overrides_pause);
}

enum errc rotation_check_paused(const struct view *view, const Redoubt__Secret *secret,
                                struct err *err) {
    char regions[SUCCESSORS_TEXT];
    unsigned level = LEVEL_OF_PLAIN_PROMOTIONS;
    const enum errc code = rotation_is_paused(secret) ? view_level(view, &level) : OK;

    if (code != OK || level >= LEVEL_OF_PLAIN_PROMOTIONS) {
        return code == OK ? OK : err_default(err, code);
    }
    successors_write(secret, regions);
    return err_set(err, ERR_INVALID_REQUEST,
                   "Rotation is paused because a replica of this secret was promoted in %s. An "
                   "administrator must finish this region's upgrade with `redoubt node "
                   "raise-level`, or resume rotation with `redoubt region rejoin --keep`.",
                   regions);
}

const Redoubt__RotationRun *rotation_run(const Redoubt__Secret *secret) {
    return secret->rotation_work != NULL ? secret->rotation_work->run : NULL;
}

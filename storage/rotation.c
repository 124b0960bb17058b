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
    return secret->successor != NULL;
}

enum errc rotation_check_paused(const Redoubt__Secret *secret, struct err *err) {
    char regions[SUCCESSORS_TEXT];

    if (!rotation_is_paused(secret)) {
        return OK;
    }
    successors_write(secret, regions);
    return err_set(err, ERR_INVALID_REQUEST,
                   "Rotation is paused because a replica of this secret was promoted in %s. A "
                   "rotation could change a password that is in use there. An administrator "
                   "must resolve the conflict with `redoubt region rejoin` in this region. Its "
                   "--keep option resumes rotation.",
                   regions);
}

const Redoubt__RotationRun *rotation_run(const Redoubt__Secret *secret) {
    return secret->rotation_work != NULL ? secret->rotation_work->run : NULL;
}

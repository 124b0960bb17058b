/* Rotation that needs no function: users of PostgreSQL, MySQL and MariaDB, by the steps and with
 * the secrets' JSON keys of AWS's published functions (docs/reference/aws.md 3.14.3).
 *
 * RotationLambdaARN names one as if it were a function: `redoubt-single-user` changes the user's
 * password, `redoubt-alternating-users` the password of the one of two users that is not in use.
 * The secret is read and written here; with the database speaks a child process, see database.h.
 *
 * createSecret makes the new version. For a single user, setSecret and testSecret make sure that
 * the password can be changed, and finishSecret changes it right before the new version becomes
 * current: where a user has only one password, readers of the secret miss it for milliseconds. Some
 * users of MySQL and MariaDB can have two; then both work from setSecret to the end of
 * finishSecret. Of alternating users, the other one gets his password in setSecret, from the master
 * whose secret `masterarn` names, and nobody misses anything. */
#ifndef ROTATION_MANAGED_H
#define ROTATION_MANAGED_H

#include "base/errc.h"
#include "base/quotas.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "crypto/keyring.h"
#include "rotation/step.h"
#include "storage/engine/engine.h"

#include <stdatomic.h>
#include <stdbool.h>

/* A name or an ARN of one of the built-in rotations. Pure. */
bool managed_is(const char *arn);
/* Returns true for the built-in rotation that needs a master. Pure. */
bool managed_is_alternating(const char *arn);

/* The step's secret and what it is done with. All borrowed. */
struct managed_context {
    struct engine *engine;
    struct node *node; /* proposes: on the leader only */
    struct keyring *keyring;
    const struct world *world;
    const struct quotas *quotas;
    const char *region; /* own */
    const char *account;
    const char *name;
    const char *suffix;
    const char *token;                /* id of the version that the rotation brings */
    const char *function;             /* RotationLambdaARN */
    const char *networks;             /* private ones that databases may be in (net/outbound.h) */
    const struct region_clock *clock; /* dates the secret's changes; NULL: the world's does */
    const char *ca; /* authorities of databases' certificates, a file; NULL, "": the system's */
    const atomic_bool *is_cancelled; /* looked at while it waits */
    char *master; /* of ARN_MAX + 1, or NULL: gets the ARN of the master's secret when it is read */
};

/* Waits. Can be repeated after any failure, by another leader too. ERR_INVALID_REQUEST: the secret
 * or the database is not as it has to be; ERR_ACCESS_DENIED: its address is out of bounds;
 * ERR_UNAVAILABLE: it cannot be reached, or the command was not decided. `err` holds no secret. */
MUSTCHECK enum errc managed_step(const struct managed_context *context, enum rotation_step step,
                                 struct err *err);

/* Makes a single user's new version current if the database already refuses the current password
 * and accepts the new one. Changes nothing in the database. Blocks, and returns true if it has
 * moved AWSCURRENT. */
bool managed_catch_up(const struct managed_context *context);

#endif

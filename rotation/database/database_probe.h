/* Finds out whether this node reaches a database, without touching any account.
 *
 * The probe tries to log in as DATABASE_PROBE_USER with a random password, and expects a refusal.
 * That covers the name, the route, TLS and the client library. A bare connection would prove less,
 * and MySQL blocks a host that keeps dropping connections during the handshake. */
#ifndef ROTATION_DATABASE_DATABASE_PROBE_H
#define ROTATION_DATABASE_DATABASE_PROBE_H

#include "base/world.h"
#include "rotation/database/database.h"

#define DATABASE_PROBE_USER "redoubt_drill"

struct database_probe {
    /* The probe reads only `engine`, `tls`, `host`, `port` and `database`, which it borrows. */
    struct database_secret server;
    struct err err; /* says why the probe has failed, and quotes nothing of `server` */
};

/* All members are borrowed. */
struct database_probe_options {
    const char *networks; /* the private networks that may be called (net/outbound.h) */
    const char *ca;       /* may be NULL or "" */
    const struct world *world;
    const atomic_bool *is_cancelled;
};

/* Blocks for the name's resolution, and then for LIMIT_FUNCTION_PROBE_MS at most. Returns
 * ERR_OUTCOME_UNKNOWN if the database answers, but may refuse every login from this node. */
MUSTCHECK enum errc database_probe_run(struct database_probe *probe,
                                       const struct database_probe_options *options);

#endif

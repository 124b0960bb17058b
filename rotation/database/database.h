/* Passwords of database users, changed by a child process: client libraries, which cannot wipe what
 * they handle and parse what a hostile server sends, never live in the server.
 *
 * The child is this program, by a subcommand that is not for people. It gets a task and an address
 * as JSON on its standard input, and answers with an outcome. It resolves no names and leaves
 * nothing behind. */
#ifndef ROTATION_DATABASE_DATABASE_H
#define ROTATION_DATABASE_DATABASE_H

#include "base/errc.h"
#include "crypto/tls/system_authorities.h"
#include "rotation/database/database_secret.h"

#include <stdatomic.h>

enum database_act {
    /* `next` can log in, or `current`, where there is one. */
    DATABASE_LOG_IN,
    /* Makes sure that the user's password can be changed. Where the database lets a user have two,
     * the new one works from now on, beside the former. */
    DATABASE_PREPARE,
    /* The new password works from now on; if it did not, the former one would still. */
    DATABASE_CHANGE,
    /* The former password of two ends. */
    DATABASE_END_FORMER,
    /* `master` sets the password of the user of `next`. If that user is the second of the two, the
     * master first creates it where necessary and makes its rights equal to those of `current`. */
    DATABASE_GIVE,
    DATABASE_ACTS,
};

/* All borrowed. */
struct database_task {
    enum database_act act;
    const char *address;                    /* of all of them, as it was judged */
    const char *ca;                         /* authorities of databases; a file */
    const struct database_secret *next;     /* what is to work */
    const struct database_secret *current;  /* NULL: none */
    const struct database_secret *previous; /* NULL: none */
    const struct database_secret *master;   /* GIVE's */
};

/* Waits, for LIMIT_DATABASE_MS at most. Every act can be repeated, and is done when it has been
 * done. ERR_INVALID_REQUEST: the database refuses; ERR_UNAVAILABLE: it cannot be spoken with, or
 * `is_cancelled`. `err` holds no secret and nothing that the database said but its error's code.
 * Any thread. */
MUSTCHECK enum errc database_run(const struct database_task *task, const atomic_bool *is_cancelled,
                                 struct err *err);

struct database_answer;
/* Works like database_run, but waits for `timeout_ms`, and returns OK with any answer of the child
 * (database_wire.h). */
MUSTCHECK enum errc database_ask(const struct database_task *task, unsigned timeout_ms,
                                 const atomic_bool *is_cancelled, struct database_answer *ret,
                                 struct err *err);
/* Returns `ca`, or the system's file of authorities if `ca` is NULL or empty. */
static inline const char *database_authorities(const char *ca) {
    return ca != NULL && ca[0] != '\0' ? ca : tls_system_authorities();
}

/* The name of the subcommand, and what it does: returns the exit status. */
#define DATABASE_CHILD "database-child"
int database_child_run(void);

#endif

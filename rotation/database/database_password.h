/* Generates the passwords of database users. Any thread may call these functions. */
#ifndef ROTATION_DATABASE_DATABASE_PASSWORD_H
#define ROTATION_DATABASE_DATABASE_PASSWORD_H

#include "base/errc.h"
#include "base/world.h"

enum { DATABASE_PASSWORD_LENGTH = 32 };

/* Writes a NUL-terminated password, which the caller must wipe.
 *
 * The password needs no quoting in a URL, a connection string, .pgpass, an option file or a shell:
 * it begins with a letter, and its only punctuation is '-', '_' and '.'. It has at least four each
 * of upper-case letters, lower-case letters, digits and punctuation, to satisfy password policies.
 * It also passes CrackLib's check for sequences such as "abc".
 * A rotation retries with the same password, so it would never recover if a policy refused it. */
MUSTCHECK enum errc database_password_make(const struct world *world,
                                           char ret[DATABASE_PASSWORD_LENGTH + 1], struct err *err);

#endif

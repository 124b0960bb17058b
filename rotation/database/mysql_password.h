/* Sets passwords in MySQL and MariaDB.
 *
 * If permitted, a user keeps the former password until the secret holds the new password. That
 * needs the privilege APPLICATION_PASSWORD_ADMIN in MySQL, and CREATE USER in MariaDB.
 *
 * MariaDB logs statements verbatim, so it is sent a hash. A server that validates passwords refuses
 * hashes, and is sent the password in a form that its logs do not reveal. MySQL is sent the
 * password itself, because we cannot compute its newer hashes and it redacts its logs. */
#ifndef ROTATION_DATABASE_MYSQL_PASSWORD_H
#define ROTATION_DATABASE_MYSQL_PASSWORD_H

#include "base/buf.h"
#include "rotation/database/database_driver.h"

/* These functions implement the members of struct database_driver with the same names. */
enum database_outcome mysql_password_change(struct database_session *session, const char *password);
bool mysql_password_undo(struct database_session *session, const char *changed_to);
bool mysql_password_add(struct database_session *session, const char *password);
bool mysql_password_end_former(struct database_session *session);

/* Appends the IDENTIFIED clause for CREATE USER or ALTER USER, with the authentication plugins in
 * `create` (the output of SHOW CREATE USER). For MariaDB the clause holds password hashes, and the
 * function returns false if a hash cannot be computed. */
MUSTCHECK bool mysql_password_append(struct database_session *session, const char *create,
                                     const char *password, struct buf *out);
/* Sets a MariaDB account's password (the first, if it has several) and clears its expiry. The
 * password is not hashed, so that the server can validate it. `account` is a quoted account name,
 * or NULL for the session's own account. */
enum database_outcome mysql_password_set_checked(struct database_session *session,
                                                 const char *account, const char *password);
/* Maps the error of a failed password change to an outcome. */
enum database_outcome mysql_password_failure(const struct database_session *session);

#endif

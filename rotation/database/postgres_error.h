/* Translates the errors of PostgreSQL and PgBouncer into outcomes. The functions have no side
 * effects, and any thread may call them. */
#ifndef ROTATION_DATABASE_POSTGRES_ERROR_H
#define ROTATION_DATABASE_POSTGRES_ERROR_H

#include "rotation/database/database_wire.h"

/* Classifies a failed login by libpq's message in its verbose form. `was_asked` says whether the
 * server had asked for the password. `ret_code` gets the SQLSTATE, or "" if there is none. */
enum database_outcome postgres_login_error(const char *message, bool was_asked,
                                           char ret_code[DATABASE_CODE + 1]);
/* Classifies a failed BEGIN READ WRITE by libpq's error message. The PGresult is not used, because
 * it loses the server's error if the server then closes the connection. */
enum database_outcome postgres_begin_error(const char *message, char ret_code[DATABASE_CODE + 1]);

#endif

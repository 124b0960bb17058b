/* Runs statements in an open MySQL or MariaDB session (database_mysql.c). The function names begin
 * with "sql_", because the client library uses the prefix "mysql_". After a failure,
 * `session->code` holds the error's number. */
#ifndef ROTATION_DATABASE_MYSQL_SESSION_H
#define ROTATION_DATABASE_MYSQL_SESSION_H

#include "base/buf.h"
#include "rotation/database/database_driver.h"

enum { SQL_STATEMENT_MAX = 64 * 1024 };

bool sql_execute(struct database_session *session, const char *statement);
/* Executes the statement in the buffer, and frees the buffer. */
bool sql_execute_built(struct database_session *session, struct buf *statement);
/* Appends each row's first column to `ret`, NUL-terminated. An empty string ends the list. */
MUSTCHECK bool sql_query(struct database_session *session, const char *statement, struct buf *ret);
/* Runs SHOW `what` for name@host. `what` must end with a space, as in "GRANTS FOR ". */
MUSTCHECK bool sql_show(struct database_session *session, const char *what, const char *name,
                        const char *host, struct buf *ret);

/* Returns the number of the last error, or 0. */
unsigned sql_error(const struct database_session *session);

/* These functions append a quoted string, and a quoted 'name'@'host'. */
void sql_append_text(struct database_session *session, struct buf *out, const char *text);
void sql_append_account(struct database_session *session, struct buf *out, const char *name,
                        const char *host);
/* NUL-terminates the buffer and returns its text. If the buffer has overflowed, returns "", which
 * the server rejects, instead of a truncated statement. */
const char *sql_text_of(struct buf *statement);

#endif

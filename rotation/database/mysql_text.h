/* Parses the output of SHOW GRANTS and SHOW CREATE USER in MySQL and MariaDB. The text is
 * tokenized, so that a quoted name is never mistaken for a keyword. Pure, any thread. */
#ifndef ROTATION_DATABASE_MYSQL_TEXT_H
#define ROTATION_DATABASE_MYSQL_TEXT_H

#include "base/buf.h"

#include <stdbool.h>

/* Appends a GRANT, REVOKE or SET DEFAULT ROLE statement of user@host, rewritten for the quoted
 * `account`. Drops authentication, TLS requirements and limits. Returns false, appending nothing,
 * if the statement is not about user@host. */
MUSTCHECK bool mysql_grant_for(const char *grant, const char *user, const char *host,
                               const char *account, struct buf *out);

/* Returns whether two results of mysql_grant_for are equal, apart from the order of columns. */
bool mysql_grant_is_same(const char *a, const char *b);
/* Appends the statements that undo a result of mysql_grant_for, each with a NUL after it. A partial
 * REVOKE of MySQL is undone by revoking the global privilege that it restricts. */
void mysql_grant_undo(const char *grant, const char *account, struct buf *out);

/* Counts the authentication plugins of a MariaDB account, by kind. */
struct mysql_methods {
    unsigned native; /* mysql_native_password */
    unsigned ed25519;
    unsigned unhashed; /* plugins with a password whose hash only the server can compute */
    unsigned others;   /* plugins without a password */
};
void mysql_methods_read(const char *create, struct mysql_methods *ret);

/* The SQL expression to put after USING, for each kind of plugin that takes a password. */
struct mysql_passwords {
    const char *native;
    const char *ed25519;
    const char *unhashed;
};
/* Appends " IDENTIFIED VIA ..." with the plugins of a MariaDB account, in their order. A plugin
 * with a password appears once, with the new password. The others stay as they are. An account
 * without any password gets mysql_native_password. */
void mysql_methods_write(const char *create, const struct mysql_passwords *passwords,
                         struct buf *out);
/* Appends " IDENTIFIED WITH 'plugin'" of a MySQL account, or " IDENTIFIED" if it names none. */
void mysql_plugin_write(const char *create, struct buf *out);

/* Appends a space and the clause of CREATE USER that begins with the words `first` and `second`, or
 * nothing if there is no such clause. `second` may be NULL. "WITH" finds the resource limits. */
void mysql_part(const char *create, const char *first, const char *second, struct buf *out);

#endif

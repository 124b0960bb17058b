/* MariaDB has two ways to set a password. SET PASSWORD needs no privilege and is written to the
 * binary log as a hash, but it changes only an account's first password. ALTER USER changes all of
 * them, but is logged verbatim, so we never put a real plaintext password into ALTER USER. */
#include "rotation/database/mysql_password.h"

#include "base/bytes.h"
#include "base/wipe.h"
#include "crypto/mariadb_password.h"
#include "rotation/database/mysql_session.h"
#include "rotation/database/mysql_text.h"

#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

enum {
    MYSQL_NEEDS_CURRENT_PASSWORD = 3892,
    MYSQL_PASSWORD_IN_HISTORY = 3638,
    PAD_MAX = 1024, /* the limit of RANDOM_BYTES */
    QUOTED_HASH = MARIADB_ED25519 + 2,
};

enum database_outcome mysql_password_failure(const struct database_session *session) {
    switch (sql_error(session)) {
    case ER_NOT_VALID_PASSWORD:
    case MYSQL_PASSWORD_IN_HISTORY:
        return DATABASE_POLICY_REFUSED;
    case ER_OPTION_PREVENTS_STATEMENT:
        return DATABASE_READ_ONLY;
    case ER_USER_LIMIT_REACHED:
        return DATABASE_AT_LIMIT;
    default:
        return DATABASE_CHANGE_REFUSED;
    }
}

/* --- MariaDB: hashes --- */

/* Both hashes are quoted SQL literals. `ed25519` is "" if the password's length is unsupported. */
struct hashes {
    char native[QUOTED_HASH];
    char ed25519[QUOTED_HASH];
};

static void hash(const char *password, struct hashes *ret) {
    char kept[MARIADB_ED25519];

    mariadb_password_native(password, kept);
    (void)snprintf(ret->native, sizeof(ret->native), "'%s'", kept);
    ret->ed25519[0] = '\0';
    if (mariadb_password_ed25519(password, kept)) {
        (void)snprintf(ret->ed25519, sizeof(ret->ed25519), "'%s'", kept);
    }
}

static unsigned count_passwords(const struct mysql_methods *methods) {
    return methods->native + methods->ed25519 + methods->unhashed;
}

bool mysql_password_append(struct database_session *session, const char *create,
                           const char *password, struct buf *out) {
    struct hashes hashes;
    const struct mysql_passwords passwords = {hashes.native, hashes.ed25519, ""};
    struct mysql_methods methods;

    if (!session->is_mariadb) {
        mysql_plugin_write(create, out);
        buf_append_str(out, " BY ");
        sql_append_text(session, out, password);
        return true;
    }
    hash(password, &hashes);
    mysql_methods_read(create, &methods);
    mysql_methods_write(create, &passwords, out);
    return methods.unhashed == 0 && (methods.ed25519 == 0 || hashes.ed25519[0] != '\0');
}

static bool set_hash(struct database_session *session, const char *quoted) {
    char statement[sizeof("SET PASSWORD = ") + QUOTED_HASH];

    (void)snprintf(statement, sizeof(statement), "SET PASSWORD = %s", quoted);
    return sql_execute(session, statement);
}

/* --- MariaDB: passwords that the server checks --- */

/* Makes the server generate a one-time pad in @redoubt_pad, and fetches the pad. Query results are
 * not logged. Returns false before MariaDB 10.10, or if the session's password has expired. */
static bool fetch_pad(struct database_session *session, uint8_t *ret, size_t len) {
    char statement[sizeof("SELECT HEX(@redoubt_pad := RANDOM_BYTES(1024))")];
    struct buf rows;
    bool is_done;

    (void)snprintf(statement, sizeof(statement), "SELECT HEX(@redoubt_pad := RANDOM_BYTES(%u))",
                   (unsigned)len);
    buf_init(&rows, SQL_STATEMENT_MAX);
    is_done = sql_query(session, statement, &rows) &&
              hex_decode((const char *)rows.data, strlen((const char *)rows.data), ret, len);
    buf_fini(&rows);
    return is_done;
}

/* Sends the password XORed with the one-time pad from fetch_pad. The server decrypts it inside a
 * compound statement, whose inner statements it does not log. */
static enum database_outcome set_padded(struct database_session *session, const char *beginning,
                                        const char *password, const uint8_t *pad) {
    enum database_outcome outcome;
    char code[sizeof(session->code)];
    struct buf statement;

    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_append_str(&statement, "BEGIN NOT ATOMIC EXECUTE IMMEDIATE CONCAT(");
    sql_append_text(session, &statement, beginning);
    buf_append_str(&statement, ", QUOTE(CHAR(");
    for (size_t i = 0; password[i] != '\0'; i++) {
        buf_printf(&statement, "%sASCII(SUBSTR(@redoubt_pad, %zu)) ^ %u", i > 0 ? ", " : "", i + 1,
                   (unsigned)((uint8_t)password[i] ^ pad[i]));
    }
    buf_append_str(&statement, " USING utf8mb4)), ')'); END");
    outcome =
        sql_execute_built(session, &statement) ? DATABASE_DONE : mysql_password_failure(session);
    memcpy(code, session->code, sizeof(code));
    (void)sql_execute(session, "SET @redoubt_pad = NULL");
    memcpy(session->code, code, sizeof(code));
    return outcome;
}

/* Sends the plaintext password, unless the server's general query log is on and would record it. A
 * session whose password has expired may run only SET statements, so the log is detected with a SET
 * statement that fails if the log is on. */
static enum database_outcome set_plain(struct database_session *session, const char *beginning,
                                       const char *password) {
    struct buf statement;

    if (!sql_execute(session,
                     "SET SESSION sql_mode = IF(@@general_log, 'general_log is on', '')")) {
        if (sql_error(session) != ER_WRONG_VALUE_FOR_VAR) {
            return mysql_password_failure(session);
        }
        session->code[0] = '\0';
        return DATABASE_WOULD_BE_LOGGED;
    }
    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_append_str(&statement, beginning);
    sql_append_text(session, &statement, password);
    buf_append_str(&statement, ")");
    return sql_execute_built(session, &statement) ? DATABASE_DONE : mysql_password_failure(session);
}

enum database_outcome mysql_password_set_checked(struct database_session *session,
                                                 const char *account, const char *password) {
    const size_t len = strlen(password);
    enum database_outcome outcome;
    uint8_t pad[PAD_MAX];
    struct buf beginning;

    buf_init(&beginning, SQL_STATEMENT_MAX);
    buf_printf(&beginning, "SET PASSWORD%s%s = PASSWORD(", account != NULL ? " FOR " : "",
               account != NULL ? account : "");
    outcome = len <= PAD_MAX && fetch_pad(session, pad, len)
                  ? set_padded(session, sql_text_of(&beginning), password, pad)
                  : set_plain(session, sql_text_of(&beginning), password);
    wipe(pad, sizeof(pad));
    buf_fini(&beginning);
    return outcome;
}

/* --- MariaDB: the user's own account --- */

/* The caller initializes `ret_create`. */
static bool read_account(struct database_session *session, struct buf *ret_create,
                         struct mysql_methods *ret) {
    if (!sql_show(session, "CREATE USER ", session->login->username, session->host, ret_create)) {
        return false;
    }
    mysql_methods_read((const char *)ret_create->data, ret);
    return true;
}

/* Names the account explicitly, because MariaDB silently ignores authentication changes to
 * CURRENT_USER(). */
static void begin_alter(struct database_session *session, struct buf *out) {
    buf_init(out, SQL_STATEMENT_MAX);
    buf_append_str(out, "ALTER USER ");
    sql_append_account(session, out, session->login->username, session->host);
}

/* Changes all passwords of an account that has several. Changing only the first would leave the
 * former password working through the next plugin. */
static enum database_outcome set_all(struct database_session *session, const char *create,
                                     const char *password) {
    struct buf statement;

    begin_alter(session, &statement);
    if (!mysql_password_append(session, create, password, &statement)) {
        buf_fini(&statement);
        return DATABASE_SEVERAL_PASSWORDS;
    }
    if (sql_execute_built(session, &statement)) {
        return DATABASE_DONE;
    }
    return sql_error(session) == ER_SPECIFIC_ACCESS_DENIED_ERROR || session->takes_no_hash
               ? DATABASE_SEVERAL_PASSWORDS
               : mysql_password_failure(session);
}

/* A session whose password has expired cannot query which plugin its account uses, so this tries
 * each kind of hash. The server rejects a hash for the wrong plugin, because its length differs. */
static enum database_outcome set_only(struct database_session *session, const char *password) {
    struct hashes hashes;

    hash(password, &hashes);
    if (set_hash(session, hashes.native) ||
        (sql_error(session) == ER_PASSWD_LENGTH && hashes.ed25519[0] != '\0' &&
         set_hash(session, hashes.ed25519))) {
        return DATABASE_DONE;
    }
    return sql_error(session) == ER_PASSWD_LENGTH || session->takes_no_hash
               ? mysql_password_set_checked(session, NULL, password)
               : mysql_password_failure(session);
}

static enum database_outcome change_in_mariadb(struct database_session *session,
                                               const char *password) {
    enum database_outcome outcome;
    struct mysql_methods methods = {0};
    struct buf create;

    buf_init(&create, SQL_STATEMENT_MAX);
    if (!session->is_expired && !read_account(session, &create, &methods)) {
        outcome = mysql_password_failure(session);
    } else if (count_passwords(&methods) > 1) {
        outcome = set_all(session, (const char *)create.data, password);
    } else if (methods.unhashed > 0) {
        outcome = mysql_password_set_checked(session, NULL, password);
    } else {
        outcome = set_only(session, password);
    }
    buf_fini(&create);
    return outcome;
}

/* Adds `password` to the session's account and keeps the current password valid. Returns false
 * unless the account uses a single plugin, either mysql_native_password or ed25519. */
static bool add_to_mariadb(struct database_session *session, const char *password) {
    struct mysql_methods methods;
    struct hashes next;
    struct hashes former;
    struct buf text;
    bool is_read;

    buf_init(&text, SQL_STATEMENT_MAX);
    is_read = read_account(session, &text, &methods);
    buf_fini(&text);
    if (!is_read || methods.others + methods.unhashed > 0 ||
        (methods.native > 0) == (methods.ed25519 > 0)) {
        return false;
    }
    hash(password, &next);
    hash(session->login->password, &former);
    if (methods.ed25519 > 0 && (next.ed25519[0] == '\0' || former.ed25519[0] == '\0')) {
        return false;
    }
    begin_alter(session, &text);
    if (methods.native > 0) {
        buf_printf(
            &text,
            " IDENTIFIED VIA mysql_native_password USING %s OR mysql_native_password USING %s",
            next.native, former.native);
    } else {
        buf_printf(&text, " IDENTIFIED VIA ed25519 USING %s OR ed25519 USING %s", next.ed25519,
                   former.ed25519);
    }
    return sql_execute_built(session, &text);
}

/* --- MySQL --- */

/* Sets the session user's password. `replaced` is the current password for a REPLACE clause, or
 * NULL to omit that clause. */
static bool alter_own(struct database_session *session, const char *password, const char *replaced,
                      const char *ending) {
    struct buf statement;

    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_append_str(&statement, "ALTER USER CURRENT_USER() IDENTIFIED BY ");
    sql_append_text(session, &statement, password);
    if (replaced != NULL) {
        buf_append_str(&statement, " REPLACE ");
        sql_append_text(session, &statement, replaced);
    }
    buf_append_str(&statement, ending);
    return sql_execute_built(session, &statement);
}

/* REPLACE is sent only if the server demands it, because older servers lack that clause. */
static bool set_in_mysql(struct database_session *session, const char *password,
                         const char *present, const char *ending) {
    return alter_own(session, password, NULL, ending) ||
           (sql_error(session) == MYSQL_NEEDS_CURRENT_PASSWORD &&
            alter_own(session, password, present, ending));
}

static enum database_outcome replace(struct database_session *session, const char *password,
                                     const char *present) {
    if (session->is_mariadb) {
        return change_in_mariadb(session, password);
    }
    return set_in_mysql(session, password, present, "") ? DATABASE_DONE
                                                        : mysql_password_failure(session);
}

enum database_outcome mysql_password_change(struct database_session *session,
                                            const char *password) {
    return replace(session, password, session->login->password);
}

bool mysql_password_undo(struct database_session *session, const char *changed_to) {
    return replace(session, session->login->password, changed_to) == DATABASE_DONE;
}

bool mysql_password_add(struct database_session *session, const char *password) {
    if (session->is_expired) {
        return false;
    }
    return session->is_mariadb ? add_to_mariadb(session, password)
                               : set_in_mysql(session, password, session->login->password,
                                              " RETAIN CURRENT PASSWORD");
}

/* Discards the former password. Also returns true if the user cannot have two passwords, because
 * there is then nothing to discard. In that case MySQL refuses the statement, and MariaDB lists
 * only one password. */
bool mysql_password_end_former(struct database_session *session) {
    struct mysql_methods methods;
    struct buf create;
    bool is_done;

    if (!session->is_mariadb) {
        return sql_execute(session, "ALTER USER CURRENT_USER() DISCARD OLD PASSWORD") ||
               sql_error(session) == ER_SPECIFIC_ACCESS_DENIED_ERROR ||
               sql_error(session) == ER_PARSE_ERROR;
    }
    buf_init(&create, SQL_STATEMENT_MAX);
    is_done =
        read_account(session, &create, &methods) &&
        (count_passwords(&methods) <= 1 ||
         set_all(session, (const char *)create.data, session->login->password) == DATABASE_DONE);
    buf_fini(&create);
    return is_done;
}

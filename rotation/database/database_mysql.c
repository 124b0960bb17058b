/* Connects to MySQL and MariaDB, both through MariaDB's client library. mysql_password.c and
 * mysql_clone.c have the statements that change accounts. An account is a user name and a host. */
#include "base/buf.h"
#include "base/self.h"
#include "rotation/database/mysql_clone.h"
#include "rotation/database/mysql_password.h"
#include "rotation/database/mysql_session.h"

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* This header depends on the declarations of mysql.h. */
#include <ma_pvio.h>

#define FUNCTIONS(X)                                                                               \
    X(mysql_init)                                                                                  \
    X(mysql_optionsv)                                                                              \
    X(mysql_real_connect)                                                                          \
    X(mysql_close)                                                                                 \
    X(mysql_error)                                                                                 \
    X(mysql_errno)                                                                                 \
    X(mysql_real_query)                                                                            \
    X(mysql_store_result)                                                                          \
    X(mysql_num_fields)                                                                            \
    X(mysql_fetch_row)                                                                             \
    X(mysql_free_result)                                                                           \
    X(mysql_real_escape_string)                                                                    \
    X(mysql_client_find_plugin)                                                                    \
    X(mariadb_connection)

/* The allowed authentication plugins. None of them sends a plaintext password without TLS. */
#define METHODS "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519"

/* Errors that only one of the two servers has. */
enum {
    MYSQL_ACCOUNT_LOCKED = 3118,
    MYSQL_ACCOUNT_BLOCKED = 3955,
    SECURE_TRANSPORT_REQUIRED = 3159,
    MARIADB_ACCOUNT_BLOCKED = 4150,
    MARIADB_ACCOUNT_LOCKED = 4151,
};

static struct {
#define X(name) __typeof__(name) *(name);
    FUNCTIONS(X)
#undef X
} my;

/* Redeclares the struct of the library's built-in socket plugin, because the original declaration
 * needs a header that Debian does not ship. */
enum { PVIO_PLUGIN = 101, PVIO_PLUGIN_VERSION = 0x0100 };
struct pvio_plugin {
    MYSQL_CLIENT_PLUGIN_HEADER
    PVIO_METHODS *methods;
};

/* The library would resolve the host name again, and could connect to an address that we have not
 * approved. It needs the name to verify the certificate, however. So the library gets the name, and
 * a wrapper around its connect function substitutes the approved address. */
static my_bool (*usual_connect)(MARIADB_PVIO *, MA_PVIO_CINFO *);
static const char *judged_address;

static my_bool connect_to_address(MARIADB_PVIO *pvio, MA_PVIO_CINFO *where) {
    const char *name = where->host;
    my_bool has_failed;

    where->host = judged_address;
    has_failed = usual_connect(pvio, where);
    where->host = name;
    return has_failed;
}

static bool redirect(void) {
    static PVIO_METHODS methods;
    MYSQL *any = my.mysql_init(NULL);
    struct pvio_plugin *sockets =
        any != NULL ? (void *)my.mysql_client_find_plugin(any, "pvio_socket", PVIO_PLUGIN) : NULL;
    const bool is_known = sockets != NULL && sockets->interface_version == PVIO_PLUGIN_VERSION;

    if (is_known) {
        methods = *sockets->methods;
        usual_connect = methods.connect;
        methods.connect = connect_to_address;
        sockets->methods = &methods;
    }
    if (any != NULL) {
        my.mysql_close(any);
    }
    return is_known;
}

static bool load(void) {
    static const char *const names[] = {
#define X(name) #name,
        FUNCTIONS(X)
#undef X
            NULL};

    return database_library("libmariadb.so.3", names, &my) && redirect();
}

static void session_close(struct database_session *session) {
    if (session->connection != NULL) {
        my.mysql_close(session->connection);
    }
    session->connection = NULL;
}

static void note_error(struct database_session *session) {
    (void)snprintf(session->code, sizeof(session->code), "%u",
                   my.mysql_errno(session->connection) % 100000);
}

static bool set_options(const struct database_task *task, const struct database_secret *login,
                        bool tls, MYSQL *connection) {
    const unsigned wait_s = DATABASE_WAIT_S, tcp = MYSQL_PROTOCOL_TCP, no_files = 0;
    const my_bool yes = 1, verified = login->tls == DATABASE_TLS_VERIFIED;
    const char *plugins = self_bundled_libraries();

    return my.mysql_optionsv(connection, MYSQL_OPT_CONNECT_TIMEOUT, &wait_s) == 0 &&
           my.mysql_optionsv(connection, MYSQL_OPT_READ_TIMEOUT, &wait_s) == 0 &&
           my.mysql_optionsv(connection, MYSQL_OPT_WRITE_TIMEOUT, &wait_s) == 0 &&
           my.mysql_optionsv(connection, MYSQL_OPT_PROTOCOL, &tcp) == 0 &&
           my.mysql_optionsv(connection, MYSQL_OPT_LOCAL_INFILE, &no_files) == 0 &&
           my.mysql_optionsv(connection, MYSQL_OPT_CAN_HANDLE_EXPIRED_PASSWORDS, &yes) == 0 &&
           my.mysql_optionsv(connection, MYSQL_SET_CHARSET_NAME, "utf8mb4") == 0 &&
           my.mysql_optionsv(connection, MARIADB_OPT_RESTRICTED_AUTH, METHODS) == 0 &&
           (plugins == NULL || my.mysql_optionsv(connection, MYSQL_PLUGIN_DIR, plugins) == 0) &&
           (!tls || my.mysql_optionsv(connection, MYSQL_OPT_SSL_ENFORCE, &yes) == 0) &&
           (!verified ||
            (my.mysql_optionsv(connection, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &yes) == 0 &&
             my.mysql_optionsv(connection, MYSQL_OPT_SSL_CA, task->ca) == 0));
}

/* Returns 0 or the MySQL error number. */
static unsigned session_connect(const struct database_task *task, bool tls,
                                struct database_session *session) {
    const struct database_secret *login = session->login;
    unsigned error;

    judged_address = task->address;
    session->code[0] = '\0';
    session->connection = my.mysql_init(NULL);
    if (session->connection == NULL) {
        return CR_OUT_OF_MEMORY;
    }
    if (set_options(task, login, tls, session->connection) &&
        my.mysql_real_connect(session->connection, login->host, login->username, login->password,
                              NULL, login->port, NULL, 0) != NULL) {
        session->is_mariadb = my.mariadb_connection(session->connection) != 0;
        return 0;
    }
    error = my.mysql_errno(session->connection);
    note_error(session);
    session_close(session);
    return error != 0 ? error : CR_UNKNOWN_ERROR;
}

unsigned sql_error(const struct database_session *session) {
    return (unsigned)strtoul(session->code, NULL, 10);
}

/* MariaDB ends a failed ALTER USER with a generic error. The preceding error names the cause. */
static void note_cause(struct database_session *session) {
    static const char first_error[] = "SHOW ERRORS LIMIT 1"; /* level, code, message */
    static const char option[] = "--strict-password-validation";
    MYSQL_RES *rows = NULL;
    MYSQL_ROW row = NULL;

    note_error(session);
    session->takes_no_hash = strstr(my.mysql_error(session->connection), option) != NULL;
    if (session->is_mariadb && sql_error(session) == ER_CANNOT_USER &&
        my.mysql_real_query(session->connection, first_error, strlen(first_error)) == 0) {
        rows = my.mysql_store_result(session->connection);
    }
    if (rows == NULL) {
        return;
    }
    if (my.mysql_num_fields(rows) == 3) {
        row = my.mysql_fetch_row(rows);
    }
    if (row != NULL && row[1] != NULL && row[2] != NULL) {
        (void)snprintf(session->code, sizeof(session->code), "%lu",
                       strtoul(row[1], NULL, 10) % 100000);
        session->takes_no_hash = strstr(row[2], option) != NULL;
    }
    my.mysql_free_result(rows);
}

bool sql_execute(struct database_session *session, const char *statement) {
    MYSQL_RES *rows;

    if (my.mysql_real_query(session->connection, statement, strlen(statement)) != 0) {
        note_cause(session);
        return false;
    }
    rows = my.mysql_store_result(session->connection);
    if (rows != NULL) {
        my.mysql_free_result(rows);
    }
    session->code[0] = '\0';
    return true;
}

bool sql_query(struct database_session *session, const char *statement, struct buf *ret) {
    MYSQL_RES *rows = NULL;
    MYSQL_ROW row;

    if (my.mysql_real_query(session->connection, statement, strlen(statement)) == 0) {
        rows = my.mysql_store_result(session->connection);
    }
    if (rows == NULL) {
        note_error(session);
        return false;
    }
    while ((row = my.mysql_fetch_row(rows)) != NULL) {
        buf_append(ret, row[0] != NULL ? row[0] : "", row[0] != NULL ? strlen(row[0]) + 1 : 1);
    }
    buf_append(ret, "", 1); /* an empty row marks the end */
    my.mysql_free_result(rows);
    return !ret->failed;
}

void sql_append_text(struct database_session *session, struct buf *out, const char *text) {
    const size_t len = strlen(text);
    uint8_t *room;

    buf_append_str(out, "'");
    room = buf_reserve(out, 2 * len + 1);
    if (room != NULL) {
        out->len += my.mysql_real_escape_string(session->connection, (char *)room, text, len);
    }
    buf_append_str(out, "'");
}

void sql_append_account(struct database_session *session, struct buf *out, const char *name,
                        const char *host) {
    sql_append_text(session, out, name);
    buf_append_str(out, "@");
    sql_append_text(session, out, host);
}

const char *sql_text_of(struct buf *statement) {
    buf_append(statement, "", 1);
    return statement->failed ? "" : (const char *)statement->data;
}

bool sql_execute_built(struct database_session *session, struct buf *statement) {
    const bool is_done = sql_execute(session, sql_text_of(statement));

    buf_fini(statement);
    return is_done;
}

bool sql_show(struct database_session *session, const char *what, const char *name,
              const char *host, struct buf *ret) {
    struct buf statement;
    bool is_done;

    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_append_str(&statement, "SHOW ");
    buf_append_str(&statement, what);
    sql_append_account(session, &statement, name, host);
    is_done = sql_query(session, sql_text_of(&statement), ret);
    buf_fini(&statement);
    return is_done;
}

static enum database_outcome outcome_of_login(unsigned error) {
    switch (error) {
    case ER_ACCESS_DENIED_ERROR:
    case ER_ACCESS_DENIED_NO_PASSWORD_ERROR:
    case ER_PLUGIN_IS_NOT_LOADED: /* MySQL may request an arbitrary plugin for an unknown user */
    case CR_PLUGIN_NOT_ALLOWED:
        return DATABASE_LOGIN_REFUSED;
    case ER_HOST_IS_BLOCKED:
    case ER_HOST_NOT_PRIVILEGED:
    case MYSQL_ACCOUNT_LOCKED:
    case MYSQL_ACCOUNT_BLOCKED:
    case MARIADB_ACCOUNT_BLOCKED:
    case MARIADB_ACCOUNT_LOCKED:
        return DATABASE_LOGIN_FORBIDDEN;
    case ER_MUST_CHANGE_PASSWORD:
    case ER_MUST_CHANGE_PASSWORD_LOGIN:
        return DATABASE_PASSWORD_EXPIRED;
    case ER_TOO_MANY_USER_CONNECTIONS:
    case ER_USER_LIMIT_REACHED:
        return DATABASE_AT_LIMIT;
    case SECURE_TRANSPORT_REQUIRED:
        return DATABASE_TLS_REQUIRED;
    case CR_SSL_CONNECTION_ERROR:
        return DATABASE_NO_TLS;
    default:
        return DATABASE_UNREACHABLE;
    }
}

/* Sets the session's quoting rules, so that the server's settings do not affect our statements.
 * Also checks which account logged in, since an unknown name may match the anonymous user. */
static enum database_outcome session_begin(struct database_session *session) {
    struct buf account;
    const char *text, *at;
    size_t len;
    bool is_he = false;

    buf_init(&account, DATABASE_TEXT_MAX + DATABASE_HOST_MAX);
    if (!sql_execute(session, "SET SESSION sql_mode = '', sql_quote_show_create = 1") ||
        !sql_execute(session, "SET SESSION TRANSACTION READ WRITE") ||
        !sql_query(session, "SELECT CURRENT_USER()", &account)) {
        buf_fini(&account);
        session->is_expired = sql_error(session) == ER_MUST_CHANGE_PASSWORD;
        return outcome_of_login(sql_error(session));
    }
    text = (const char *)account.data;
    at = strrchr(text, '@');
    len = at != NULL ? (size_t)(at - text) : 0;
    if (at != NULL && strlen(at + 1) <= DATABASE_HOST_MAX) {
        is_he = strlen(session->login->username) == len &&
                memcmp(text, session->login->username, len) == 0;
        (void)snprintf(session->host, sizeof(session->host), "%s", at + 1);
    }
    buf_fini(&account);
    return is_he ? DATABASE_DONE : DATABASE_OTHER_USER;
}

static enum database_outcome session_open(const struct database_task *task,
                                          const struct database_secret *login,
                                          struct database_session *session) {
    unsigned error;

    *session = (struct database_session){.login = login};
    error = session_connect(task, login->tls != DATABASE_TLS_NONE, session);
    if (error == CR_SSL_CONNECTION_ERROR && login->tls == DATABASE_TLS_TRY) {
        error = session_connect(task, false, session);
    }
    return error == 0 ? session_begin(session) : outcome_of_login(error);
}

const struct database_driver database_mysql = {
    .lacks_library = DATABASE_NO_MYSQL_LIBRARY,
    .load = load,
    .open = session_open,
    .close = session_close,
    .change = mysql_password_change,
    .undo = mysql_password_undo,
    .add = mysql_password_add,
    .end_former = mysql_password_end_former,
    .give = mysql_clone_give,
};

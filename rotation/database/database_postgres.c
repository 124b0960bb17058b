/* Connects to PostgreSQL through libpq. A role has one password. The client computes and sends the
 * password's SCRAM verifier, or its MD5 hash if the server still uses MD5.
 *
 * The other end may be a pooler such as PgBouncer, which hands the server's connection to an
 * application afterwards. A session is therefore always inside a transaction, and all its settings
 * are local to that transaction. */
#include "base/buf.h"
#include "base/world.h"
#include "crypto/postgres_password.h"
#include "rotation/database/postgres_clone.h"
#include "rotation/database/postgres_error.h"
#include "rotation/database/postgres_session.h"

#include <libpq-fe.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#define FUNCTIONS(X)                                                                               \
    X(PQconnectStartParams)                                                                        \
    X(PQconnectPoll)                                                                               \
    X(PQsocket)                                                                                    \
    X(PQstatus)                                                                                    \
    X(PQconnectionUsedPassword)                                                                    \
    X(PQlibVersion)                                                                                \
    X(PQsslInUse)                                                                                  \
    X(PQsslStruct)                                                                                 \
    X(PQtransactionStatus)                                                                         \
    X(PQerrorMessage)                                                                              \
    X(PQsetErrorVerbosity)                                                                         \
    X(PQfinish)                                                                                    \
    X(PQexec)                                                                                      \
    X(PQexecParams)                                                                                \
    X(PQresultStatus)                                                                              \
    X(PQresultErrorField)                                                                          \
    X(PQgetvalue)                                                                                  \
    X(PQntuples)                                                                                   \
    X(PQclear)                                                                                     \
    X(PQescapeIdentifier)                                                                          \
    X(PQescapeLiteral)                                                                             \
    X(PQencryptPasswordConn)                                                                       \
    X(PQfreemem)

/* This path cannot exist. It keeps libpq from reading files in the service user's home folder. */
#define NO_FILE "/dev/null/none"

/* The search path keeps our statements from calling functions and operators that other users have
 * created. The other settings override user defaults that would make a rotation fail. */
#define BEGIN_TRANSACTION                                                                          \
    "BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE;"                                            \
    " SET LOCAL search_path = pg_catalog, pg_temp;"                                                \
    " SET LOCAL statement_timeout = '10s';"                                                        \
    " SET LOCAL idle_in_transaction_session_timeout = '60s'"

enum { STATEMENT_MAX = 16 * 1024, PORT_TEXT = 6, KNOWS_REQUIRE_AUTH = 160000 };

static struct {
#define X(name) __typeof__(name) *(name);
    FUNCTIONS(X)
#undef X
} pq;

/* SSL_peek of the TLS library that libpq uses; NULL if that is not OpenSSL. */
static int (*tls_peek)(void *tls, void *out, int size);

static bool load(void) {
    static const char *const names[] = {
#define X(name) #name,
        FUNCTIONS(X)
#undef X
            NULL};
    static const char *const tls_names[] = {"SSL_peek", NULL};

    if (!database_library("libpq.so.5", tls_names, (void *)&tls_peek)) {
        tls_peek = NULL;
    }
    return database_library("libpq.so.5", names, &pq);
}

/* A pooler discards a server connection that is left inside a transaction, so end it first. */
static void session_close(struct database_session *session) {
    if (session->connection != NULL) {
        const PGTransactionStatusType status = pq.PQtransactionStatus(session->connection);
        if (status == PQTRANS_INTRANS || status == PQTRANS_INERROR) {
            pq.PQclear(pq.PQexec(session->connection, "ROLLBACK"));
        }
        pq.PQfinish(session->connection);
    }
    session->connection = NULL;
}

/* Peeks at the server's next message without consuming it, and saves it if it is
 * AuthenticationSASLContinue. That message has the salt of the stored SCRAM verifier, which `undo`
 * needs and libpq does not expose. */
static void note_challenge(struct database_session *session) {
    enum { TYPE_AND_LENGTH = 5, HEADER = 9 };
    char message[HEADER + DATABASE_CHALLENGE_MAX];
    void *tls = pq.PQsslStruct(session->connection, "OpenSSL");
    ssize_t len = 0;

    if (!pq.PQsslInUse(session->connection)) {
        len = recv(pq.PQsocket(session->connection), message, sizeof(message),
                   MSG_PEEK | MSG_DONTWAIT);
    } else if (tls != NULL && tls_peek != NULL) {
        len = tls_peek(tls, message, sizeof(message));
    }
    if (len > HEADER && message[0] == 'R' &&
        memcmp(message + TYPE_AND_LENGTH, "\0\0\0\x0b", HEADER - TYPE_AND_LENGTH) == 0 &&
        (uint8_t)message[3] * 256 + (uint8_t)message[4] == len - 1) { /* the message is complete */
        (void)snprintf(session->challenge, sizeof(session->challenge), "%.*s", (int)len - HEADER,
                       message + HEADER);
    }
}

/* Polls the connection until the login completes. If `with_login` is false, a TLS connection stops
 * just before it sends the user name. Returns false after a failure or a timeout. */
static bool go_on(struct database_session *session, bool with_login) {
    const uint64_t until_ms = world_mono_ms(world_system()) + DATABASE_WAIT_S * 1000;
    PGconn *connection = session->connection;
    PostgresPollingStatusType status = PGRES_POLLING_WRITING;

    while (status == PGRES_POLLING_READING || status == PGRES_POLLING_WRITING) {
        struct pollfd socket = {.fd = pq.PQsocket(connection),
                                .events = status == PGRES_POLLING_READING ? POLLIN : POLLOUT};
        const uint64_t now_ms = world_mono_ms(world_system());
        if (now_ms >= until_ms) {
            return false;
        }
        if (!with_login && pq.PQstatus(connection) == CONNECTION_MADE &&
            pq.PQsslInUse(connection)) {
            return true;
        }
        if (poll(&socket, 1, (int)(until_ms - now_ms)) > 0) {
            if (pq.PQstatus(connection) == CONNECTION_AWAITING_RESPONSE) {
                note_challenge(session);
            }
            status = pq.PQconnectPoll(connection);
        }
    }
    return status == PGRES_POLLING_OK;
}

/* Before the login, libpq reports an error only as text. */
static enum database_outcome read_error(struct database_session *session) {
    return postgres_login_error(pq.PQerrorMessage(session->connection),
                                pq.PQconnectionUsedPassword(session->connection) != 0,
                                session->code);
}

static bool session_start(const struct database_task *task, const char *sslmode,
                          struct database_session *session) {
    const struct database_secret *login = session->login;
    char port[PORT_TEXT];
    const char *const settings[][2] = {
        {"host", login->host},
        {"hostaddr", task->address},
        {"port", port},
        {"user", login->username},
        {"password", login->password},
        {"dbname", login->database != NULL ? login->database : "postgres"},
        {"client_encoding", "UTF8"},
        {"application_name", "redoubt"},
        {"sslmode", sslmode},
        {"sslrootcert", login->tls == DATABASE_TLS_VERIFIED ? task->ca : NO_FILE},
        {"sslcert", NO_FILE},
        {"sslkey", NO_FILE},
        {"sslcrl", NO_FILE},
        {"passfile", NO_FILE},
        {"gssencmode", "disable"},
    };
    enum { MOST = ARRAY_LEN(settings) + 1 };
    const char *names[MOST + 1] = {NULL}, *values[MOST + 1] = {NULL};

    (void)snprintf(port, sizeof(port), "%u", login->port);
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        names[i] = settings[i][0];
        values[i] = settings[i][1];
    }
    if (login->tls != DATABASE_TLS_VERIFIED && pq.PQlibVersion() >= KNOWS_REQUIRE_AUTH) {
        /* Never send a plaintext password to an unverified server. */
        names[MOST - 1] = "require_auth";
        values[MOST - 1] = "scram-sha-256,md5,none";
    }
    session->code[0] = '\0';
    session->connection = pq.PQconnectStartParams(names, values, 0);
    if (session->connection == NULL) {
        return false;
    }
    (void)pq.PQsetErrorVerbosity(session->connection, PQERRORS_VERBOSE);
    return pq.PQstatus(session->connection) != CONNECTION_BAD;
}

static enum database_outcome session_connect(const struct database_task *task, const char *sslmode,
                                             struct database_session *session) {
    enum database_outcome outcome = DATABASE_UNREACHABLE;

    if (session_start(task, sslmode, session) && go_on(session, true)) {
        return DATABASE_DONE;
    }
    if (session->connection != NULL) {
        outcome = read_error(session);
        session_close(session);
    }
    return outcome;
}

/* Appends the first column to `ret` (may be NULL), each row with a NUL after it. */
static bool finish(struct database_session *session, PGresult *result, struct buf *ret) {
    const ExecStatusType status = pq.PQresultStatus(result);
    const bool is_done = status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
    const char *code = is_done ? NULL : pq.PQresultErrorField(result, PG_DIAG_SQLSTATE);

    for (int row = 0; ret != NULL && is_done && row < pq.PQntuples(result); row++) {
        const char *value = pq.PQgetvalue(result, row, 0);
        value = value != NULL ? value : "";
        buf_append(ret, value, strlen(value) + 1);
    }
    (void)snprintf(session->code, sizeof(session->code), "%s", code != NULL ? code : "");
    pq.PQclear(result);
    return is_done && (ret == NULL || !ret->failed);
}

bool postgres_execute(struct database_session *session, const char *statement) {
    return finish(session, pq.PQexec(session->connection, statement), NULL);
}

bool postgres_query(struct database_session *session, const char *query,
                    const char *const *parameters, int n, struct buf *ret) {
    return finish(session,
                  pq.PQexecParams(session->connection, query, n, NULL, parameters, NULL, NULL, 0),
                  ret);
}

/* Copies the value of the first row, or "" if there is no row. Returns false if the query fails or
 * the value does not fit. */
static bool query_value(struct database_session *session, const char *query, char *ret,
                        size_t size) {
    struct buf rows;
    bool is_done;

    buf_init(&rows, size);
    is_done = finish(session, pq.PQexec(session->connection, query), &rows);
    (void)snprintf(ret, size, "%s", is_done && rows.len > 0 ? (const char *)rows.data : "");
    buf_fini(&rows);
    return is_done;
}

/* Appends a string that libpq allocated, and frees the string. */
static void append_own(struct buf *out, char *text) {
    if (text == NULL) {
        out->failed = true;
        return;
    }
    buf_append_str(out, text);
    pq.PQfreemem(text);
}

/* Sets the hash, commits, and begins the next transaction in one message. A pooler then keeps this
 * session's server connection, which could not be reopened if the new password is unusable. */
static bool commit_hash(struct database_session *session, const char *username, const char *hash) {
    struct buf statement;
    bool is_done;

    buf_init(&statement, STATEMENT_MAX);
    buf_append_str(&statement, "ALTER ROLE ");
    append_own(&statement, pq.PQescapeIdentifier(session->connection, username, strlen(username)));
    buf_append_str(&statement, " PASSWORD ");
    append_own(&statement, pq.PQescapeLiteral(session->connection, hash, strlen(hash)));
    buf_append_str(&statement, "; COMMIT; " BEGIN_TRANSACTION);
    buf_append(&statement, "", 1);
    is_done = !statement.failed && postgres_execute(session, (const char *)statement.data);
    buf_fini(&statement);
    return is_done;
}

static enum database_outcome commit_password(struct database_session *session, const char *username,
                                             const char *password) {
    char *hash = pq.PQencryptPasswordConn(session->connection, password, username, NULL);
    const bool is_done = hash != NULL && commit_hash(session, username, hash);

    pq.PQfreemem(hash);
    return is_done ? DATABASE_DONE : DATABASE_CHANGE_REFUSED;
}

/* Refuses a server that did not ask for a password, because a login could not test the new one. */
static enum database_outcome session_begin(struct database_session *session) {
    char user[DATABASE_TEXT_MAX + 1];

    if (!pq.PQconnectionUsedPassword(session->connection)) {
        return DATABASE_NO_PASSWORD;
    }
    if (!postgres_execute(session, BEGIN_TRANSACTION)) {
        return postgres_begin_error(pq.PQerrorMessage(session->connection), session->code);
    }
    if (!query_value(session, "SELECT session_user", user, sizeof(user))) {
        return DATABASE_UNREACHABLE;
    }
    return strcmp(user, session->login->username) == 0 ? DATABASE_DONE : DATABASE_OTHER_USER;
}

static const char *const tls_modes[] = {[DATABASE_TLS_TRY] = "require",
                                        [DATABASE_TLS_VERIFIED] = "verify-full",
                                        [DATABASE_TLS_NONE] = "disable"};

static void session_reach(const struct database_task *task, const struct database_secret *login,
                          struct database_session *session) {
    *session = (struct database_session){.login = login};
    if (login->tls != DATABASE_TLS_NONE &&
        (!session_start(task, tls_modes[login->tls], session) || !go_on(session, false))) {
        session_close(session);
    }
}

/* Falls back to an unencrypted connection only if TLS itself fails. A password that the server has
 * refused is not sent again without TLS. */
static enum database_outcome authenticate(const struct database_task *task,
                                          struct database_session *session) {
    const enum database_tls tls = session->login->tls;
    const enum database_outcome outcome = session_connect(task, tls_modes[tls], session);

    return outcome == DATABASE_NO_TLS && tls == DATABASE_TLS_TRY
               ? session_connect(task, "disable", session)
               : outcome;
}

static enum database_outcome session_open(const struct database_task *task,
                                          const struct database_secret *login,
                                          struct database_session *session) {
    enum database_outcome outcome;

    *session = (struct database_session){.login = login};
    outcome = authenticate(task, session);
    return outcome == DATABASE_DONE ? session_begin(session) : outcome;
}

/* Logs in without running a statement. A statement would need a second server connection for this
 * user, which a pooler may not have. */
static enum database_outcome session_log_in(const struct database_task *task,
                                            struct database_session *session) {
    if (session->connection != NULL && go_on(session, true)) {
        return DATABASE_DONE;
    }
    session_close(session);
    return authenticate(task, session);
}

/* Drops the user's default role, because that role may not change the user's password. */
static bool be_session_user(struct database_session *session) {
    return postgres_execute(session, "SET LOCAL ROLE NONE");
}

static enum database_outcome change(struct database_session *session, const char *password) {
    return be_session_user(session) ? commit_password(session, session->login->username, password)
                                    : DATABASE_CHANGE_REFUSED;
}

/* Restores the former password, with its original SCRAM salt if the login revealed it. A pooler
 * that keeps the verifier in a file cannot log in if the salt differs, even with the same
 * password. */
static bool undo(struct database_session *session, const char *changed_to) {
    const struct database_secret *login = session->login;
    struct buf verifier;
    bool is_done;

    buf_init(&verifier, STATEMENT_MAX);
    if (postgres_password_verifier(login->password, session->challenge, &verifier)) {
        is_done = be_session_user(session) &&
                  commit_hash(session, login->username, (const char *)verifier.data);
    } else {
        is_done = change(session, login->password) == DATABASE_DONE;
    }
    buf_fini(&verifier);
    return is_done;
}

static bool describe(struct database_session *session) {
    /* reset_val is the search path with which a new session begins. */
    static const char own_path[] =
        "SELECT replace(replace(reset_val, '\"$user\"', '$user'), '$user', "
        "quote_ident(session_user))"
        " FROM pg_settings, pg_namespace WHERE name = 'search_path' AND nspname = session_user"
        " AND strpos(reset_val, '$user') > 0 AND current_user = session_user";

    return query_value(session, own_path, session->own_path, sizeof(session->own_path)) &&
           query_value(session, "SELECT current_database()", session->own_database,
                       sizeof(session->own_database));
}

/* Prepares the role of `next` and sets its password in one transaction, so that the role is never
 * visible half configured. The master user first drops its default role, unless that role ranks
 * higher by SUPERUSER and then by CREATEROLE. */
static enum database_outcome give(struct database_session *master,
                                  const struct database_secret *next,
                                  const struct database_session *current) {
    static const char choose_role[] =
        "SELECT set_config('role', 'none', true) FROM pg_roles s, pg_roles c"
        " WHERE s.rolname = session_user AND c.rolname = current_user"
        " AND (s.rolsuper, s.rolcreaterole) >= (c.rolsuper, c.rolcreaterole)";
    const enum database_outcome outcome = postgres_execute(master, choose_role)
                                              ? postgres_prepare_next(master, next, current)
                                              : DATABASE_CHANGE_REFUSED;

    return outcome == DATABASE_DONE ? commit_password(master, next->username, next->password)
                                    : outcome;
}

const struct database_driver database_postgres = {
    .lacks_library = DATABASE_NO_POSTGRES_LIBRARY,
    .load = load,
    .open = session_open,
    .reach = session_reach,
    .log_in = session_log_in,
    .close = session_close,
    .change = change,
    .undo = undo,
    .describe = describe,
    .give = give,
};

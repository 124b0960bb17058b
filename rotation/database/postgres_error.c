/* PostgreSQL may localize its messages, so we rely on the SQLSTATE and use the text only to refine
 * it. PgBouncer reports nearly every error as 08P01 but never localizes, so we rely on its text. */
#include "rotation/database/postgres_error.h"

#include <stdio.h>
#include <string.h>

static const struct {
    const char *code; /* a SQLSTATE or its prefix */
    const char *text; /* "" matches any message */
    enum database_outcome outcome;
} login_errors[] = {
    {"28P01", "", DATABASE_LOGIN_REFUSED},
    {"28", "pg_hba.conf", DATABASE_LOGIN_FORBIDDEN},
    {"42501", "", DATABASE_LOGIN_FORBIDDEN},
    {"3D000", "", DATABASE_NO_DATABASE},
    {"08P01", "authentication failed", DATABASE_POOLER_REFUSED},
    {"08P01", "no such user", DATABASE_POOLER_REFUSED},
    {"08P01", "no such database", DATABASE_NO_DATABASE},
    {"08P01", "login rejected", DATABASE_LOGIN_FORBIDDEN},
    {"08P01", "SSL required", DATABASE_TLS_REQUIRED},
    /* LDAP, PAM and poolers other than PgBouncer report a wrong password with the generic SQLSTATE
     * 28000. */
    {"28", "authentication failed", DATABASE_LOGIN_REFUSED},
    {"28", "not permitted to log in", DATABASE_LOGIN_FORBIDDEN},
    {"28", "", DATABASE_LOGIN_REFUSED},
};

/* Finds the SQLSTATE in a message such as "... FATAL: 28P01: text", and copies it to `ret`. Returns
 * its position in the message, or NULL if there is none. */
static const char *find_code(const char *message, char ret[DATABASE_CODE + 1]) {
    static const char before[] = ":  ";

    for (const char *at = strstr(message, before); at != NULL; at = strstr(at + 1, before)) {
        const char *code = at + strlen(before);
        if (strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == DATABASE_CODE &&
            code[DATABASE_CODE] == ':') {
            (void)snprintf(ret, DATABASE_CODE + 1, "%.*s", DATABASE_CODE, code);
            return code;
        }
    }
    ret[0] = '\0';
    return NULL;
}

enum database_outcome postgres_login_error(const char *message, bool was_asked,
                                           char ret_code[DATABASE_CODE + 1]) {
    const char *code = find_code(message, ret_code);

    if (code == NULL) { /* the error comes from libpq, not from the server */
        return strstr(message, "SSL") != NULL || strstr(message, "certificate") != NULL
                   ? DATABASE_NO_TLS
                   : DATABASE_UNREACHABLE;
    }
    /* SQLSTATE 53300 (too many connections) before the password request means that the server is
     * full. After the password request, it means that a connection limit applies to this user. */
    if (strcmp(ret_code, "53300") == 0 && was_asked) {
        return DATABASE_AT_LIMIT;
    }
    for (size_t i = 0; i < ARRAY_LEN(login_errors); i++) {
        if (strncmp(code, login_errors[i].code, strlen(login_errors[i].code)) == 0 &&
            strstr(code, login_errors[i].text) != NULL) {
            return login_errors[i].outcome;
        }
    }
    return DATABASE_UNREACHABLE;
}

enum database_outcome postgres_begin_error(const char *message, char ret_code[DATABASE_CODE + 1]) {
    const char *code = find_code(message, ret_code);

    if (strcmp(ret_code, "0A000") == 0 || strcmp(ret_code, "25006") == 0) {
        return DATABASE_READ_ONLY;
    }
    return code != NULL && strstr(code, "statement pooling") != NULL ? DATABASE_NO_TRANSACTIONS
                                                                     : DATABASE_UNREACHABLE;
}

/* MySQL and MariaDB have no transactions for accounts. The password is therefore set last, and a
 * new account stays locked until then, so a failed attempt leaves no usable account. */
#include "rotation/database/mysql_clone.h"

#include "base/wipe.h"
#include "rotation/database/database_password.h"
#include "rotation/database/mysql_password.h"
#include "rotation/database/mysql_session.h"
#include "rotation/database/mysql_text.h"

#include <stdio.h>
#include <string.h>

enum {
    GRANTS_BYTES_MAX = 16 * 1024 * 1024,
    /* Revoking a surplus grant can also remove part of a wanted grant, so copy_grants compares and
     * corrects the grants at most this many times. */
    GRANT_ROUNDS = 3,
};

struct pair {
    struct database_session *master;
    const char *present; /* name of the user in the secret's current version */
    const struct database_secret *next;
    const char *host;      /* the host part of both accounts */
    const char *account;   /* the quoted account of `next` */
    struct buf of_present; /* output of SHOW CREATE USER for `present` */
    struct buf of_next;
    bool is_unfinished; /* the account of `next` is locked until it has its password */
};

static const char *text_in(const struct buf *rows) {
    return (const char *)rows->data;
}

static const char *next_row(const char *row) {
    return row + strlen(row) + 1;
}

static bool are_equal(const struct buf *a, const struct buf *b) {
    return !a->failed && !b->failed && a->len == b->len &&
           (a->len == 0 || memcmp(a->data, b->data, a->len) == 0);
}

/* Returns true if `create`, the output of SHOW CREATE USER, has the clause "`first` `second`" with
 * no further arguments. */
static bool has_flag(const char *create, const char *first, const char *second) {
    struct buf part;
    bool is_so;

    buf_init(&part, SQL_STATEMENT_MAX);
    mysql_part(create, first, second, &part);
    is_so = part.len == strlen(first) + strlen(second) + strlen("  ");
    buf_fini(&part);
    return is_so;
}

/* --- grants --- */

/* Reads the grants of `username`, and rewrites each to name `pair->account` instead. An empty row
 * ends the list. */
static bool read_grants(struct pair *pair, const char *username, struct buf *ret) {
    static const char nothing[] = "GRANT USAGE ON *.* TO ";
    struct buf shown;
    bool is_done;

    buf_reset(ret);
    buf_init(&shown, GRANTS_BYTES_MAX);
    is_done = sql_show(pair->master, "GRANTS FOR ", username, pair->host, &shown);
    for (const char *row = text_in(&shown); is_done && *row != '\0'; row = next_row(row)) {
        const size_t from = ret->len;
        if (!mysql_grant_for(row, username, pair->host, pair->account, ret)) {
            continue;
        }
        if (strncmp(row, nothing, strlen(nothing)) == 0 &&
            ret->len - from == strlen(nothing) + strlen(pair->account)) {
            ret->len = from;
        } else {
            buf_append(ret, "", 1);
        }
    }
    buf_append(ret, "", 1);
    buf_fini(&shown);
    return is_done && !ret->failed;
}

static bool has_grant(const struct buf *grants, const char *grant) {
    for (const char *row = text_in(grants); *row != '\0'; row = next_row(row)) {
        if (mysql_grant_is_same(row, grant)) {
            return true;
        }
    }
    return false;
}

static bool has_all(const struct buf *grants, const struct buf *others) {
    for (const char *row = text_in(others); *row != '\0'; row = next_row(row)) {
        if (!has_grant(grants, row)) {
            return false;
        }
    }
    return true;
}

static bool grant_missing(struct pair *pair, const struct buf *wanted, const struct buf *actual) {
    for (const char *row = text_in(wanted); *row != '\0'; row = next_row(row)) {
        if (!has_grant(actual, row) && !sql_execute(pair->master, row)) {
            return false;
        }
    }
    return true;
}

/* Errors are ignored, because one REVOKE may already have removed what a later one names. The
 * caller verifies the result by reading the grants again. */
static void revoke_surplus(struct pair *pair, const struct buf *wanted, const struct buf *actual) {
    struct buf undo;

    buf_init(&undo, GRANTS_BYTES_MAX);
    for (const char *row = text_in(actual); *row != '\0'; row = next_row(row)) {
        if (!has_grant(wanted, row)) {
            mysql_grant_undo(row, pair->account, &undo);
        }
    }
    for (const char *row = sql_text_of(&undo); *row != '\0'; row = next_row(row)) {
        (void)sql_execute(pair->master, row);
    }
    buf_fini(&undo);
}

/* Adds missing grants before it revokes surplus grants. If the original user has only gained
 * privileges, the clone's open connections then never lose a privilege, even briefly. */
static bool copy_grants(struct pair *pair) {
    const char *name = pair->next->username;
    struct buf wanted;
    struct buf actual;
    bool is_read;
    bool is_equal = false;

    buf_init(&wanted, GRANTS_BYTES_MAX);
    buf_init(&actual, GRANTS_BYTES_MAX);
    is_read = read_grants(pair, pair->present, &wanted) && read_grants(pair, name, &actual);
    for (int round = 0; is_read; round++) {
        is_equal = has_all(&actual, &wanted) && has_all(&wanted, &actual);
        if (is_equal || round == GRANT_ROUNDS || !grant_missing(pair, &wanted, &actual) ||
            !read_grants(pair, name, &actual)) {
            break;
        }
        revoke_surplus(pair, &wanted, &actual);
        is_read = read_grants(pair, name, &actual);
    }
    buf_fini(&wanted);
    buf_fini(&actual);
    return is_equal;
}

/* --- account options --- */

/* The first words of a clause in SHOW CREATE USER, and the SQL that resets the clause. */
struct term {
    const char *first;
    const char *second;
    const char *reset;
};

static bool copy_term(struct pair *pair, const struct term *term) {
    const bool is_limits = strcmp(term->first, "WITH") == 0;
    struct buf wanted;
    struct buf actual;
    struct buf statement;
    bool is_done = true;

    buf_init(&wanted, SQL_STATEMENT_MAX);
    buf_init(&actual, SQL_STATEMENT_MAX);
    mysql_part(text_in(&pair->of_present), term->first, term->second, &wanted);
    mysql_part(text_in(&pair->of_next), term->first, term->second, &actual);
    if (!are_equal(&wanted, &actual)) {
        /* ALTER USER keeps limits that it does not name. So reset all limits first, and let the
         * wanted values override the resets. */
        const char *clause = sql_text_of(&wanted);
        buf_init(&statement, SQL_STATEMENT_MAX);
        buf_printf(&statement, "ALTER USER %s ", pair->account);
        if (is_limits) {
            buf_append_str(&statement, term->reset);
            buf_append_str(&statement, pair->master->is_mariadb ? " MAX_STATEMENT_TIME 0" : "");
            buf_append_str(&statement, clause + (*clause != '\0' ? strlen(" WITH") : 0));
        } else {
            buf_append_str(&statement, *clause != '\0' ? clause : term->reset);
        }
        is_done = !wanted.failed && sql_execute(pair->master, sql_text_of(&statement));
        buf_fini(&statement);
    }
    buf_fini(&wanted);
    buf_fini(&actual);
    return is_done;
}

/* DEFAULT ROLE and all later entries in `terms` exist only in MySQL. MariaDB reports the default
 * role in SHOW GRANTS instead. */
static bool copy_terms(struct pair *pair) {
    static const struct term terms[] = {
        {"REQUIRE", NULL, "REQUIRE NONE"},
        {"WITH", NULL,
         "WITH MAX_QUERIES_PER_HOUR 0 MAX_UPDATES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0"
         " MAX_USER_CONNECTIONS 0"},
        {"PASSWORD", "EXPIRE", "PASSWORD EXPIRE DEFAULT"},
        {"DEFAULT", "ROLE", "DEFAULT ROLE NONE"},
        {"PASSWORD", "HISTORY", "PASSWORD HISTORY DEFAULT"},
        {"PASSWORD", "REUSE", "PASSWORD REUSE INTERVAL DEFAULT"},
        {"PASSWORD", "REQUIRE", "PASSWORD REQUIRE CURRENT DEFAULT"},
        {"FAILED_LOGIN_ATTEMPTS", NULL, "FAILED_LOGIN_ATTEMPTS 0"},
        {"PASSWORD_LOCK_TIME", NULL, "PASSWORD_LOCK_TIME 0"},
    };

    for (size_t i = 0; i < ARRAY_LEN(terms); i++) {
        if (!copy_term(pair, &terms[i])) {
            return false;
        }
    }
    return true;
}

/* --- plugins and the password --- */

/* Returns true if the account of `pair->next` has exactly the authentication plugins in `create`
 * (the output of SHOW CREATE USER), and has each only once. */
static bool has_plugins_of(const struct pair *pair, const char *create) {
    static const struct mysql_passwords any = {"", "", ""};
    struct mysql_methods methods;
    struct buf wanted;
    struct buf actual;
    bool is_so;

    buf_init(&wanted, SQL_STATEMENT_MAX);
    buf_init(&actual, SQL_STATEMENT_MAX);
    mysql_methods_write(create, &any, &wanted);
    mysql_methods_write(text_in(&pair->of_next), &any, &actual);
    mysql_methods_read(text_in(&pair->of_next), &methods);
    is_so = are_equal(&wanted, &actual) && methods.native <= 1 && methods.ed25519 <= 1;
    buf_fini(&wanted);
    buf_fini(&actual);
    return is_so;
}

/* Plugins such as unix_socket and pam authenticate an external account that has the user's name.
 * Copying such a plugin would admit anyone who has an external account called NAME_clone. */
static bool has_outside_plugin(const char *create) {
    struct mysql_methods methods;

    mysql_methods_read(create, &methods);
    return methods.others > 0;
}

/* Runs CREATE USER or ALTER USER (`verb`) with the plugins in `create` (the output of SHOW CREATE
 * USER). The account is left both locked and expired, which marks it as unfinished. It gets a
 * throwaway password, because a server that validates passwords requires one even when locked. */
static bool lock_with_plugins(struct pair *pair, const char *verb, const char *create) {
    char unused[DATABASE_PASSWORD_LENGTH + 1];
    char plain[sizeof(unused) + sizeof("PASSWORD('')")];
    const struct mysql_passwords passwords = {plain, plain, plain};
    struct buf statement;
    struct err err;
    bool is_built = database_password_make(world_system(), unused, &err) == OK;

    (void)snprintf(plain, sizeof(plain), "PASSWORD('%s')", is_built ? unused : "");
    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_printf(&statement, "%s USER %s", verb, pair->account);
    if (pair->master->is_mariadb) {
        mysql_methods_write(create, &passwords, &statement);
        buf_append_str(&statement, " ACCOUNT LOCK PASSWORD EXPIRE");
    } else {
        is_built = is_built && mysql_password_append(pair->master, create, unused, &statement);
        buf_append_str(&statement, " PASSWORD EXPIRE ACCOUNT LOCK");
    }
    pair->is_unfinished = is_built && sql_execute(pair->master, sql_text_of(&statement));
    buf_fini(&statement);
    wipe(unused, sizeof(unused));
    wipe(plain, sizeof(plain));
    return pair->is_unfinished;
}

/* Sets the password on a MariaDB server whose password validation refuses hashes. */
static enum database_outcome set_checked_password(struct pair *pair, const char *create) {
    struct mysql_methods methods;
    enum database_outcome outcome;
    struct buf unlock;

    mysql_methods_read(create, &methods);
    if ((methods.native > 0 ? 1U : 0U) + (methods.ed25519 > 0 ? 1U : 0U) + methods.unhashed > 1) {
        return DATABASE_SEVERAL_PASSWORDS;
    }
    if (!has_plugins_of(pair, create) && !lock_with_plugins(pair, "ALTER", create)) {
        return mysql_password_failure(pair->master);
    }
    outcome = mysql_password_set_checked(pair->master, pair->account, pair->next->password);
    if (outcome != DATABASE_DONE || !pair->is_unfinished) {
        return outcome;
    }
    buf_init(&unlock, SQL_STATEMENT_MAX);
    buf_printf(&unlock, "ALTER USER %s ACCOUNT UNLOCK", pair->account);
    return sql_execute_built(pair->master, &unlock) ? DATABASE_DONE : DATABASE_CHANGE_REFUSED;
}

/* Sets the password of `pair->next`, for the plugins in `create` (output of SHOW CREATE USER). */
static enum database_outcome set_password(struct pair *pair, const char *create) {
    struct buf statement;

    buf_init(&statement, SQL_STATEMENT_MAX);
    buf_printf(&statement, "ALTER USER %s", pair->account);
    if (!mysql_password_append(pair->master, create, pair->next->password, &statement)) {
        buf_fini(&statement);
        return set_checked_password(pair, create);
    }
    buf_append_str(&statement, pair->is_unfinished ? " ACCOUNT UNLOCK" : "");
    if (sql_execute_built(pair->master, &statement)) {
        return DATABASE_DONE;
    }
    return pair->master->takes_no_hash ? set_checked_password(pair, create)
                                       : mysql_password_failure(pair->master);
}

static bool read_next(struct pair *pair) {
    return sql_show(pair->master, "CREATE USER ", pair->next->username, pair->host, &pair->of_next);
}

/* Reads the account of `pair->next`, and creates the account first if it is missing. */
static enum database_outcome find_or_create(struct pair *pair) {
    const char *present = text_in(&pair->of_present);
    enum database_outcome outcome;

    if (read_next(pair)) {
        const bool is_locked = has_flag(text_in(&pair->of_next), "ACCOUNT", "LOCK");
        pair->is_unfinished = is_locked && database_secret_is_clone(pair->next) &&
                              has_flag(text_in(&pair->of_next), "PASSWORD", "EXPIRE");
        /* An account that an administrator has locked stays locked. */
        return is_locked && !pair->is_unfinished ? DATABASE_LOGIN_FORBIDDEN : DATABASE_DONE;
    }
    if (has_outside_plugin(present)) {
        pair->master->code[0] = '\0';
        return DATABASE_METHODS_DIFFER;
    }
    if (lock_with_plugins(pair, "CREATE", present) && read_next(pair)) {
        return DATABASE_DONE;
    }
    outcome = mysql_password_failure(pair->master);
    return outcome == DATABASE_CHANGE_REFUSED ? DATABASE_CLONE_REFUSED : outcome;
}

static enum database_outcome give(struct pair *pair) {
    enum database_outcome outcome;
    const char *present;

    if (!sql_show(pair->master, "CREATE USER ", pair->present, pair->host, &pair->of_present)) {
        return DATABASE_CLONE_REFUSED;
    }
    present = text_in(&pair->of_present);
    outcome = find_or_create(pair);
    if (outcome != DATABASE_DONE) {
        return outcome;
    }
    if (!pair->is_unfinished && !database_secret_is_clone(pair->next)) {
        return set_password(pair, text_in(&pair->of_next));
    }
    if (has_outside_plugin(present) && !has_plugins_of(pair, present)) {
        return DATABASE_METHODS_DIFFER;
    }
    if (!copy_grants(pair)) {
        return DATABASE_GRANTS_DIFFER;
    }
    return copy_terms(pair) ? set_password(pair, present) : DATABASE_TERMS_DIFFER;
}

enum database_outcome mysql_clone_give(struct database_session *master,
                                       const struct database_secret *next,
                                       const struct database_session *current) {
    struct pair pair = {
        .master = master, .present = current->login->username, .next = next, .host = current->host};
    enum database_outcome outcome;
    struct buf account;

    buf_init(&account, SQL_STATEMENT_MAX);
    buf_init(&pair.of_present, SQL_STATEMENT_MAX);
    buf_init(&pair.of_next, SQL_STATEMENT_MAX);
    sql_append_account(master, &account, next->username, current->host);
    pair.account = sql_text_of(&account);
    outcome = give(&pair);
    buf_fini(&pair.of_present);
    buf_fini(&pair.of_next);
    buf_fini(&account);
    return outcome;
}

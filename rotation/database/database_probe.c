#include "rotation/database/database_probe.h"

#include "base/limits.h"
#include "net/outbound.h"
#include "rotation/database/database_password.h"
#include "rotation/database/database_wire.h"

static enum errc evaluate(struct database_probe *probe, const struct database_answer *answer) {
    const enum database_outcome outcome = answer->outcome;

    if (outcome == DATABASE_LOGIN_FORBIDDEN) {
        return err_set(
            &probe->err, ERR_OUTCOME_UNKNOWN,
            "the database answers, but its access rules refuse the user " DATABASE_PROBE_USER
            " from this node (database error %s), and may refuse "
            "the secret's user too. Admit this node, and in pg_hba.conf list that name "
            "beside the rotated users",
            answer->code);
    }
    /* The database has got as far as the password, or has let the unknown user in. */
    if (outcome == DATABASE_LOGIN_REFUSED || outcome == DATABASE_POOLER_REFUSED ||
        outcome == DATABASE_OTHER_USER || outcome == DATABASE_NO_PASSWORD ||
        (outcome == DATABASE_TLS_REQUIRED && probe->server.tls == DATABASE_TLS_TRY)) {
        return OK;
    }
    return database_answer_judge(answer, &probe->err);
}

enum errc database_probe_run(struct database_probe *probe,
                             const struct database_probe_options *options) {
    char password[DATABASE_PASSWORD_LENGTH + 1] = "";
    char address[OUTBOUND_TEXT];
    struct database_secret login = probe->server;
    const struct database_task task = {.act = DATABASE_LOG_IN,
                                       .address = address,
                                       .ca = database_authorities(options->ca),
                                       .next = &login};
    struct database_answer answer;
    enum errc code = database_password_make(options->world, password, &probe->err);

    login.username = DATABASE_PROBE_USER;
    login.password = password;
    /* An attempt at TLS with a server that has none counts towards MySQL's max_connect_errors, and
     * only a successful login resets that count. */
    if (login.engine == DATABASE_MYSQL && login.tls == DATABASE_TLS_TRY) {
        login.tls = DATABASE_TLS_NONE;
    }
    if (code == OK) {
        code = outbound_resolve(options->networks, login.host, options->is_cancelled, address,
                                &probe->err);
    }
    if (code == OK) {
        code = database_ask(&task, LIMIT_FUNCTION_PROBE_MS, options->is_cancelled, &answer,
                            &probe->err);
    }
    wipe(address, sizeof(address));
    return code == OK ? evaluate(probe, &answer) : code;
}

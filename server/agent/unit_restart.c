#include "server/agent/unit_restart.h"

#include <string.h>

enum {
    RETRY_FIRST_MS = 1000,
    RETRY_MAX_MS = 30 * 1000,
    REPORT_EVERY = 20, /* failures; about ten minutes */
};

struct findings {
    const char *changed; /* the name of a credential that has changed, or NULL */
    bool has_lagged;     /* a replica in another region had an older version than the unit */
};

enum errc unit_restarter_connect(struct unit_restarter *restarter, struct err *err) {
    struct app_options options = restarter->options->client;

    /* A check is repeated later, so it does not keep the other units waiting for a server. */
    options.timeout_ms = 0;
    options.is_cancelled = restarter->is_cancelled;
    return restarter->client == NULL ? app_client_new(&options, &restarter->client, err) : OK;
}

static void compare(const struct unit_restarter *restarter,
                    const struct checked_credential *credential, struct findings *findings) {
    if (!credential->is_followed || !deliveries_has_changed(restarter->deliveries, credential)) {
        return;
    }
    if (app_client_origin(restarter->client).is_fallback &&
        credential->current.created_ms < credential->created_ms) {
        findings->has_lagged = true;
    } else {
        findings->changed = credential->name;
    }
}

/* Reads one secret for all credentials that refer to it, so that they come from one version. */
static enum errc read_secret(struct unit_restarter *restarter, struct unit_check *check,
                             const char *name, struct findings *findings, struct err *err) {
    const struct credential_aliases *aliases = &restarter->options->aliases;
    AUTO(secret_value_fini) struct secret_value whole = {.about = NULL};
    struct secret_reference wanted, reference;
    enum errc code = credential_resolve(aliases, name, &wanted, err);

    code = code == OK ? secret_value_fetch(restarter->client, &wanted, &whole, err) : code;
    for (size_t i = 0; code == OK && i < check->n_credentials; i++) {
        struct checked_credential *credential = &check->credentials[i];

        code = credential_resolve(aliases, credential->name, &reference, err);
        if (code != OK || strcmp(reference.id, wanted.id) != 0) {
            continue;
        }
        code = credential_value_select(&whole, &reference, &credential->current, err);
        credential->is_read = true;
        if (code == OK) {
            compare(restarter, credential, findings);
        }
    }
    return code;
}

static enum errc read_credentials(struct unit_restarter *restarter, struct unit_check *check,
                                  bool is_followed, struct findings *findings, struct err *err) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < check->n_credentials; i++) {
        const struct checked_credential *credential = &check->credentials[i];

        if (credential->is_read || credential->is_followed != is_followed) {
            continue;
        }
        code = unit_restarter_connect(restarter, err);
        code = code == OK ? read_secret(restarter, check, credential->name, findings, err) : code;
    }
    return code;
}

/* Returns the time after which a unit is checked again if its restart has not happened. Somebody
 * may have cancelled the restart. Some versions of systemd also ignore try-restart for a unit that
 * is still starting, so such a unit is checked soon, and less often the longer it takes. */
static uint64_t recheck_ms(const struct unit_check *check, const struct unit_state *state) {
    const uint64_t ms = RETRY_FIRST_MS + check->age_ms / 4;

    return state->is_starting && ms < DELIVERIES_RESERVE_MS ? ms : DELIVERIES_RESERVE_MS;
}

static enum errc restart(struct unit_restarter *restarter, const struct unit_check *check,
                         const struct unit_state *state, const char *changed, struct err *err) {
    enum errc code;

    if (!deliveries_reserve(restarter->deliveries, check, recheck_ms(check, state))) {
        return OK;
    }
    agent_report(LOG_LEVEL_INFO, check->unit, "Restarting %s, because %s has changed.", check->unit,
                 changed);
    code = systemd_restart_unit(restarter->options->systemctl, check->unit, restarter->is_cancelled,
                                err);
    if (code == OK) {
        deliveries_repeat(restarter->deliveries, check, recheck_ms(check, state), 0);
    } else {
        deliveries_release(restarter->deliveries, check);
    }
    return code;
}

static enum errc run_check(struct unit_restarter *restarter, struct unit_check *check,
                           struct err *err) {
    struct findings findings = {.changed = NULL};
    struct unit_state state;
    enum errc code = systemd_query_unit(restarter->options->systemctl, check->unit,
                                        restarter->is_cancelled, &state, err);

    if (code != OK) {
        return code;
    }
    /* A unit with another invocation has started again without the agent's credentials. */
    if (!state.is_running ||
        (check->invocation[0] != '\0' && strcmp(check->invocation, state.invocation) != 0)) {
        deliveries_forget(restarter->deliveries, check);
        return OK;
    }
    code = check->is_suspect ? read_credentials(restarter, check, true, &findings, err) : OK;
    if (code == OK && findings.changed != NULL) {
        code = read_credentials(restarter, check, false, &findings, err);
        return code == OK ? restart(restarter, check, &state, findings.changed, err) : code;
    }
    return code == OK && findings.has_lagged
               ? err_set(err, ERR_UNAVAILABLE,
                         "the secret's region does not answer, and another region has only an "
                         "older version")
               : code;
}

void unit_restart_if_changed(struct unit_restarter *restarter, struct unit_check *check) {
    uint64_t wait_ms = RETRY_FIRST_MS;
    struct err why;

    if (run_check(restarter, check, &why) == OK) {
        if (check->n_failures > 0) {
            agent_report(LOG_LEVEL_INFO, check->unit,
                         "The agent can check the credentials of %s again.", check->unit);
        }
        return;
    }
    if (atomic_load(restarter->is_cancelled)) {
        return;
    }
    if (check->n_failures % REPORT_EVERY == 0) {
        agent_report(LOG_LEVEL_WARN, check->unit,
                     "%s keeps running with its present credentials, and the agent will try again: "
                     "%s",
                     check->unit, why.message);
    }
    for (unsigned i = 0; i < check->n_failures && wait_ms < RETRY_MAX_MS; i++) {
        wait_ms *= 2;
    }
    deliveries_repeat(restarter->deliveries, check, wait_ms < RETRY_MAX_MS ? wait_ms : RETRY_MAX_MS,
                      check->n_failures + 1);
}

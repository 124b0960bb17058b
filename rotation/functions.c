#include "rotation/function_way.h"

#include "net/outbound.h"
#include "rotation/database/database_probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct functions {
    struct function *listed;
    size_t n;
    const live_networks *networks;
    char *database_ca;
    const struct world *world;
    struct function_probes *probes;
};

static const struct function_way_row *way_of(const struct function *function) {
    static const struct function_way_row *const ways[] = {
        [FUNCTION_LAMBDA] = &function_way_lambda,
        [FUNCTION_WEBHOOK] = &function_way_webhook,
        [FUNCTION_PROGRAM] = &function_way_program,
    };

    return ways[function->setting.way];
}

/* --- which one is meant --- */

bool function_name_complete(const struct function_name *name, struct function_parts *ret) {
    if (!function_arn_parse(name->arn, ret)) {
        return false;
    }
    if (ret->region[0] == '\0') {
        (void)snprintf(ret->region, sizeof(ret->region), "%s", name->region);
    }
    if (ret->account[0] == '\0') {
        (void)snprintf(ret->account, sizeof(ret->account), "%s", name->account);
    }
    return true;
}

static bool fits(const char *wanted, const char *text) {
    return wanted[0] == '\0' || strcmp(wanted, text) == 0;
}

/* The one that says most of what was asked for; what it leaves out may be anything. NULL: none. */
static const struct function *find(const struct functions *functions,
                                   const struct function_parts *parts) {
    const struct function *best = NULL;
    int most = -1;

    for (size_t i = 0; i < functions->n; i++) {
        const struct function_parts *wanted = &functions->listed[i].parts;
        const int said = 4 * (wanted->name[0] != '\0') + 2 * (wanted->account[0] != '\0') +
                         (wanted->qualifier[0] != '\0');
        if (said > most && fits(wanted->name, parts->name) &&
            fits(wanted->account, parts->account) && fits(wanted->region, parts->region) &&
            fits(wanted->qualifier, parts->qualifier)) {
            best = &functions->listed[i];
            most = said;
        }
    }
    return best;
}

/* --- settings --- */

static enum errc read_name(const struct functions *functions, struct function *function,
                           struct err *err) {
    if (strcmp(function->setting.name, "*") != 0 &&
        !function_arn_parse(function->setting.name, &function->parts)) {
        return err_set(err, ERR_INVALID_PARAMETER, "must be a function's name or ARN, or *");
    }
    for (const struct function *other = functions->listed; other != function; other++) {
        if (memcmp(&other->parts, &function->parts, sizeof(other->parts)) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER, "is given twice");
        }
    }
    return OK;
}

/* The next of the list, which has room for it. */
static enum errc add(struct functions *functions, const struct function_setting *setting,
                     const struct functions_settings *settings, struct err *err) {
    struct function *function = &functions->listed[functions->n];
    struct err why = {.message = ""};
    enum errc code;

    function->setting = *setting;
    function->networks = functions->networks;
    function->world = settings->world;
    code = read_name(functions, function, &why);
    functions->n++;
    code = code == OK ? way_of(function)->open(function, &why) : code;
    return code == OK ? OK : err_set(err, code, "function %s: %s", setting->name, why.message);
}

static enum errc add_all(struct functions *functions, const struct functions_settings *settings,
                         struct err *err) {
    struct function_setting rest = {.name = "*", .way = FUNCTION_LAMBDA};
    enum errc code = outbound_check(*functions->networks, err);

    for (size_t i = 0; i < settings->n && code == OK; i++) {
        code = add(functions, &settings->listed[i], settings, err);
    }
    if (code != OK || settings->lambda_endpoint[0] == '\0') {
        return code;
    }
    return snprintf(rest.target, sizeof(rest.target), "%s", settings->lambda_endpoint) <
                   (int)sizeof(rest.target)
               ? add(functions, &rest, settings, err)
               : err_set(err, ERR_INVALID_PARAMETER, "the Lambda endpoint is too long");
}

enum errc functions_new(const struct functions_settings *settings, struct functions **ret,
                        struct err *err) {
    struct functions *functions = calloc(1, sizeof(*functions));
    enum errc code;

    if (functions == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    functions->listed = calloc(settings->n + 1, sizeof(*functions->listed));
    functions->networks = settings->private_networks;
    functions->database_ca = strdup(database_authorities(settings->database_ca));
    functions->world = settings->world;
    code = functions->listed != NULL && functions->database_ca != NULL
               ? add_all(functions, settings, err)
               : err_default(err, ERR_NO_MEMORY);
    if (code == OK) {
        functions->probes = function_probes_new(functions, settings->world);
        code = functions->probes != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        functions_free(functions);
        return code;
    }
    *ret = functions;
    return OK;
}

void functions_stop(struct functions *functions) {
    if (functions != NULL && functions->probes != NULL) {
        function_probes_stop(functions->probes);
    }
}

void functions_free(struct functions *functions) {
    if (functions == NULL) {
        return;
    }
    function_probes_free(functions->probes);
    for (size_t i = 0; i < functions->n; i++) {
        way_of(&functions->listed[i])->close(&functions->listed[i]);
    }
    free(functions->listed);
    free(functions->database_ca);
    free(functions);
}

/* --- calls --- */

static bool is_for(const struct function *function, const char *account) {
    return function->setting.accounts[0] == '\0' ||
           strstr(function->setting.accounts, account) != NULL; /* all are of one length */
}

enum errc functions_call(struct functions *functions, const struct function_call *call,
                         struct err *err) {
    struct function_parts parts;
    struct function_turn turn = {.call = call, .parts = &parts};
    const struct function *function =
        function_name_complete(&call->name, &parts) ? find(functions, &parts) : NULL;
    unsigned seconds;

    if (function == NULL || !is_for(function, call->name.account)) {
        return err_set(err, ERR_ACCESS_DENIED, "the rotation function is not configured");
    }
    seconds = function->setting.timeout_s != 0 ? function->setting.timeout_s : LIMIT_FUNCTION_S;
    turn.timeout_ms = call->event != NULL ? seconds * 1000 : LIMIT_FUNCTION_PROBE_MS;
    return way_of(function)->call(function, &turn, err);
}

enum errc functions_probe_database(const struct functions *functions, struct database_probe *probe,
                                   const atomic_bool *is_cancelled) {
    const struct database_probe_options options = {.networks = *functions->networks,
                                                   .ca = functions->database_ca,
                                                   .world = functions->world,
                                                   .is_cancelled = is_cancelled};

    return database_probe_run(probe, &options);
}

enum errc functions_probe(struct functions *functions, struct function_probe *probe) {
    return function_probes_push(functions->probes, probe);
}

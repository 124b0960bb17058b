#include "server/cli/key_cli.h"

#include "api/admin/identity_endpoint.h"
#include "api/status/key_report.h"
#include "base/bytes.h"
#include "base/locked.h"
#include "base/print.h"
#include "base/wipe.h"
#include "base/world.h"
#include "crypto/root_key/root_source.h"
#include "server/cli/admin_client.h"
#include "server/cli/server_place.h"
#include "server/cli/typed.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- init, next --- */

int key_cli_make(const char *name, int argc, char **argv) {
    const bool is_next = strcmp(name, "next") == 0;
    const char *path = NULL, *place = NULL;
    const struct option_slot slots[] = {{is_next ? "file" : "out", &path, OPTION_NEEDED},
                                        {"passphrase", &place, OPTION_FREE}};
    struct typed *typed;
    struct secret passphrase;
    struct err err;
    enum errc code = OK;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    typed = locked_new(sizeof(*typed));
    if (typed == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        return cli_fail(&err);
    }
    if (place != NULL) {
        code = typed_passphrase(place, typed, &err);
    }
    if (code == OK) {
        passphrase = (struct secret){.data = (uint8_t *)typed->text, .len = typed->len};
        code = root_source_make(path, place != NULL ? &passphrase : NULL, is_next, world_system(),
                                &err);
    }
    locked_free(typed, sizeof(*typed));
    return cli_end(code, &err);
}

/* --- asked of the server --- */

static void print_status(const struct root_key_status *report) {
    char id[KEY_ID_TEXT + 1];

    print(stdout, "%s%s%s\n", report->is_sealed ? "sealed" : "unsealed",
          report->why[0] != '\0' ? ": " : "", report->why);
    for (size_t i = 0; i < report->n_roots; i++) {
        bool is_in_force =
            report->is_named && memcmp(report->ids[i], report->in_force, KEYRING_ROOT_ID) == 0;
        hex_encode(report->ids[i], KEYRING_ROOT_ID, id);
        print(stdout, "root key  %s%s\n", id, is_in_force ? "  in force" : "");
    }
    if (report->is_named && !key_status_has(report, report->in_force)) {
        hex_encode(report->in_force, KEYRING_ROOT_ID, id);
        print(stdout, "root key  %s  in force, and not here\n", id);
    }
    if (report->is_sealed) {
        return;
    }
    print(stdout, "KMS keys  %" PRIu64 "\n", report->keys);
    if (report->behind > 0) {
        print(stdout,
              "behind    %" PRIu64 " keys and secrets under a former root key, which is needed\n",
              report->behind);
    } else if (report->n_roots > 1 && report->is_named) {
        print(stdout, "behind    nothing is under another root key than that in force\n");
    }
    if (report->lost > 0) {
        print(stdout,
              "lost      %" PRIu64
              " keys and secrets under a root key that this node does not have\n",
              report->lost);
    }
}

/* The typed text is in `ask` afterwards, whose memory is wiped. */
static enum errc type_into(struct admin_ask *ask, struct err *err) {
    struct typed *typed = locked_new(sizeof(*typed));
    enum errc code = typed == NULL ? err_default(err, ERR_NO_MEMORY)
                                   : typed_read("Passphrase or root key", typed, err);

    if (code == OK) {
        ask->typed = wipe_strdup(typed->text);
        code = ask->typed != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

int key_cli_serve(const char *name, int argc, char **argv) {
    static const struct {
        const char *name, *path;
    } verbs[] = {{"status", "/v1/key/status"},
                 {"unseal", "/v1/key/unseal"},
                 {"seal", "/v1/key/seal"},
                 {"rotate-root", "/v1/key/rotate"}};
    const bool is_unseal = strcmp(name, "unseal") == 0; /* at the node alone */
    const char *config_path = NULL, *json = NULL, *force = NULL;
    const struct option_slot slots[] = {
        {"config", &config_path, is_unseal ? OPTION_NEEDED : OPTION_SERVER},
        {"json", &json, OPTION_FLAG},
        {"force", &force, OPTION_FLAG}};
    struct admin_ask ask = {.id = 0};
    struct root_key_status report;
    struct config *config = NULL;
    struct err err;
    size_t verb = 0;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots)) ||
        (force != NULL && strcmp(name, "rotate-root") != 0)) {
        return CLI_USAGE;
    }
    while (strcmp(verbs[verb].name, name) != 0) {
        verb++;
    }
    code = server_place_open(config_path, &config, &err);
    if (code == OK && is_unseal) {
        code = type_into(&ask, &err);
    }
    ask.force = force != NULL;
    if (code == OK && json != NULL) {
        code = admin_client_print(config->data, verbs[verb].path, verb > 0 ? &ask : NULL, NULL,
                                  stdout, &err);
    } else if (code == OK) {
        code = admin_client_fetch(config->data, verbs[verb].path, verb > 0 ? &ask : NULL, NULL,
                                  &key_status_json, &report, &err);
    }
    if (code == OK && json == NULL) {
        print_status(&report);
    }
    admin_ask_fini(&ask);
    config_free(config);
    return cli_end(code, &err);
}

int key_cli_sessions(const char *name, int argc, char **argv) {
    const char *config_path = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_SERVER}};
    struct admin_ask ask = {.id = 0};
    struct config *config = NULL;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    code = server_place_open(config_path, &config, &err);
    if (code == OK) {
        code = admin_client_print(config->data, IDENTITY_SESSIONS_PATH, &ask, NULL, NULL, &err);
    }
    config_free(config);
    return cli_end(code, &err);
}

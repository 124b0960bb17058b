/* `redoubt config set`, `unset`, `list` and `show` (docs/settings.md). */
#include "server/cli/settings_cli.h"

#include "api/shared_settings.h"
#include "base/print.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "server/cli/client_bundle.h"
#include "server/cli/identity_client.h"
#include "server/config/settings.h"

#include <string.h>

static bool is_endpoint_setting(const char *name) {
    return strcmp(name, SETTING_PUBLIC_URL) == 0 || setting_is_authority(name);
}

/* Returns the local node's ListEndpoints response, so that the caller can later tell when the node
 * has applied `values`. Returns NULL if the call fails, or if there is nothing to wait for. */
static json_t *read_endpoint(struct cli *cli, const json_t *values, const char *how) {
    json_t *response = NULL, *value;
    const char *name;
    struct err ignored;

    if (cli->server.config == NULL || strstr(how, "dry-run") != NULL) {
        return NULL;
    }
    json_object_foreach((json_t *)(uintptr_t)values, name, value) {
        if (is_endpoint_setting(name)) {
            return client_bundle_fetch(&cli->server, &response, &ignored) == OK ? response : NULL;
        }
    }
    return NULL;
}

enum errc settings_send(struct cli *cli, const char *scope, const json_t *values, const char *how,
                        json_t *changes, struct err *err) {
    char *document = json_guard_dump(values, JSON_COMPACT);
    AUTO(json_text_release)
    json_t *request = MEMBERS("scope", scope, "document", document, "how", how);
    AUTO(json_text_release) json_t *before = read_endpoint(cli, values, how);
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_retry(&cli->server, "ChangeSettings", request, &response, err);
    bool waits = false;
    json_t *change;
    size_t i;

    wipe_free(document);
    if (code == OK && member_get(response, "unchecked") != NULL) {
        print(
            stderr,
            "redoubt: the certificates of %s were not checked, because no answer came. A node "
            "whose certificate does not fit will not be ready, and `redoubt status` will say so.\n",
            member_text(response, "unchecked"));
    }
    json_array_foreach(code == OK ? member_get(response, "changes") : NULL, i, change) {
        member_set_text(change, "kind", "setting");
        CHECK(json_array_append(changes, change) == 0);
        waits |= before != NULL && is_endpoint_setting(member_text(change, "name"));
    }
    /* Without this wait, the next command could still print the former URL or authorities. */
    if (waits) {
        client_bundle_await(&cli->server, before);
    }
    return code;
}

/* --- set and unset --- */

static enum errc read_word(struct cli *cli, const char *word, json_t *values, struct err *err) {
    const bool is_set = strcmp(cli->command->words, "config set") == 0;
    const size_t len = strcspn(word, "=");
    char name[SETTING_NAME];

    if (is_set != (word[len] == '=') || len == 0 || len >= sizeof(name)) {
        return cli_usage(cli, err,
                         is_set ? "write each setting as NAME=VALUE, such as backup.target=/mnt/b"
                                : "write only the names, such as backup.target");
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)len, word);
    if (json_object_get(values, name) != NULL) {
        return cli_usage(cli, err, "%s is given twice", name);
    }
    return json_object_set_new(values, name, is_set ? json_string(word + len + 1) : json_null()) ==
                   0
               ? OK
               : cli_usage(cli, err, "an argument is not valid UTF-8");
}

static void warn_of_file(const struct config *config, json_t *values) {
    const char *name;
    json_t *value;

    json_object_foreach(values, name, value) {
        const struct setting *setting = setting_find_name(name);

        if (setting != NULL && config->sources[setting - settings_table] == SOURCE_FILE) {
            print(stderr, "redoubt: this node goes on using the %s of %s.\n", name, config->path);
        }
    }
}

static enum errc run_change(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *values = json_object();
    const bool is_dry = arg_on(cli, "dry-run");
    AUTO(json_text_release) json_t *response = json_pack("{s:[],s:b}", "changes", "done", !is_dry);
    json_t *changes = member_get(response, "changes");
    size_t n = 0;
    char *const *words = arg_words(cli, "setting", &n);
    enum errc code = OK;
    char how[32];

    (void)snprintf(how, sizeof(how), "%s%s", is_dry ? "dry-run " : "",
                   arg_on(cli, HOW_ACCEPT_LOCKOUT) ? HOW_ACCEPT_LOCKOUT : "");
    for (size_t i = 0; code == OK && i < n; i++) {
        code = read_word(cli, words[i], values, err);
    }
    if (code == OK) {
        code =
            settings_send(cli, arg_given(cli, "region") ? arg_text(cli, "region") : SETTINGS_OF_ALL,
                          values, how, changes, err);
    }
    if (code != OK) {
        return code;
    }
    identities_print_changes(cli, response);
    if (cli->server.config != NULL) {
        warn_of_file(cli->server.config, values);
    }
    cli->status = is_dry && json_array_size(changes) > 0 ? EXIT_FINDINGS : cli->status;
    return OK;
}

/* --- show --- */

static const char *source_of(const struct config *config, const struct setting *setting) {
    static const char *const names[] = {[SOURCE_DEFAULT] = "default",
                                        [SOURCE_FILE] = "file",
                                        [SOURCE_ALL] = "all regions",
                                        [SOURCE_REGION] = "region",
                                        [SOURCE_INVALID] = "default"};

    return names[config->sources[setting - settings_table]];
}

static enum errc run_show(struct cli *cli, struct err *err) {
    const struct config *config = cli->server.config;
    struct pager pager = {.list = "settings", .columns = cli->command->columns};

    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        char value[CONFIG_TEXT];

        if (arg_on(cli, "all") || config->sources[i] != SOURCE_DEFAULT) {
            AUTO(json_text_release)
            json_t *row =
                MEMBERS("name", setting_name(setting).text, "source", source_of(config, setting),
                        "value", setting_text(setting, config, value));

            pager_add(cli, &pager, row);
        }
    }
    pager_end(cli, &pager);
    return OK;
}

#define OPT_SCOPE OPT(ARG_REGION, "region", "REGION", "Only for this region, and not for all")

const struct command settings_commands[] = {
    {.words = "config set",
     .works_anywhere = true,
     .summary = "Store settings for all nodes, which apply them without a restart",
     .description = "A value for a region wins over one for all regions, and a node's file wins "
                    "over both. `redoubt status` reports a node that cannot apply a value. With "
                    "--dry-run the exit status is 3 if something would change.",
     .args = ARGS(OPERAND(ARG_TEXT, "setting", "NAME=VALUE", "A name is SECTION.KEY", IS_REPEATED),
                  OPT_SCOPE, OPT_ACCEPT_LOCKOUT, OPT_SERVER, OPT_DRY_RUN, OPT_JSON),
     .example =
         "api.public_url=https://secrets.example.com\nbackup.target=/var/backups/redoubt --region "
         "us-east-1",
     .run = run_change},
    {.words = "config unset",
     .works_anywhere = true,
     .summary = "Remove stored settings",
     .args = ARGS(OPERAND(ARG_TEXT, "setting", "NAME", "A name is SECTION.KEY", IS_REPEATED),
                  OPT_SCOPE, OPT_ACCEPT_LOCKOUT, OPT_SERVER, OPT_DRY_RUN, OPT_JSON),
     .example = "backup.target --region us-east-1",
     .run = run_change},
    {.words = "config list",
     .works_anywhere = true,
     .summary = "List the stored settings of all regions",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "",
     .operation = "ListSettings",
     .list = "settings",
     .columns = COLUMNS(COL("FOR", "scope"), COL("NAME", "name"), COL("VALUE", "value"))},
    {.words = "config show",
     .summary = "Show this node's settings, and where each value comes from",
     .description = "The command reads the node's file, and the stored settings that the node has "
                    "applied. A change of the file shows before the node has reloaded it.",
     .args = ARGS(OPT_NODE, OPT_SWITCH("all", "Include the settings that have their default"),
                  OPT_JSON),
     .example = "--all",
     .run = run_show,
     .columns = COLUMNS(COL("NAME", "name"), COL("SOURCE", "source"), COL("VALUE", "value"))},
    {0}};

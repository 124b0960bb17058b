#include "server/cli/emergency_cli.h"

#include "api/admin/emergency_endpoint.h"
#include "base/print.h"
#include "model/secret_id.h"
#include "server/cli/admin_client.h"
#include "server/cli/client_env.h"
#include "server/cli/server_place.h"
#include "server/config/root_credentials.h"

#include <stdio.h>
#include <string.h>

/* `account` NULL: the node's usual one. *ret is the caller's in any case. */
static enum errc fetch(const struct config *config, const char *account, struct emergency_key *ret,
                       struct err *err) {
    struct admin_ask ask = {.id = 0};

    (void)snprintf(ask.account, sizeof(ask.account), "%s", account != NULL ? account : "");
    return admin_client_fetch(config->data, EMERGENCY_KEY_PATH, &ask, NULL, &emergency_key_json,
                              ret, err);
}

enum errc emergency_or_file_key(const struct config *config, struct credentials **ret,
                                struct err *err) {
    struct emergency_key key = {.id = NULL};
    struct credentials *file = NULL;
    struct buf line;
    enum errc code = root_credentials_load(config, &file, err);

    if (code != OK || credentials_have_keys(file)) {
        *ret = file;
        return code;
    }
    credentials_free(file);
    buf_init(&line, CLIENT_ENV_MAX);
    code = fetch(config, NULL, &key, err);
    if (code == OK) {
        const char *const words[] = {key.id, key.secret, key.account, key.token};
        for (size_t i = 0; i < ARRAY_LEN(words); i++) {
            buf_append_str(&line, words[i]);
            buf_append_u8(&line, ' ');
        }
        code = line.failed ? err_default(err, ERR_NO_MEMORY)
                           : credentials_read("the emergency key",
                                              &(struct secret){line.data, line.len}, ret, err);
    }
    buf_fini(&line);
    emergency_key_fini(&key);
    return code;
}

static void write_env(struct buf *out, const struct config *config,
                      const struct emergency_key *key) {
    const struct secret secret = {(uint8_t *)key->secret, strlen(key->secret)};
    const struct secret token = {(uint8_t *)key->token, strlen(key->token)};
    struct client_env env = {
        .key_id = key->id, .key = &secret, .token = &token, .region = config->region};
    struct server_access access;

    server_place_access(config, &access);
    env.url = access.url;
    env.ca = access.ca[0] != '\0' ? access.ca : NULL;
    client_env_write(out, &env);
}

static enum errc print_key(const struct config *config, const struct emergency_key *key,
                           bool is_json, struct err *err) {
    struct buf text;
    bool is_printed;

    buf_init(&text, CLIENT_ENV_MAX);
    if (is_json) {
        json_struct_write(&text, &emergency_key_json, key);
        buf_append_u8(&text, '\n');
    } else {
        write_env(&text, config, key);
        print(stderr, "This key is the root of account %s until %s.\n", key->account,
              key->expiration);
    }
    is_printed = !text.failed && print_bytes(stdout, text.data, text.len) && fflush(stdout) == 0;
    buf_fini(&text);
    return is_printed ? OK : err_set(err, ERR_IO, "the key could not be printed");
}

int emergency_cli(const char *name, int argc, char **argv) {
    const char *config_path = NULL, *account = NULL, *json = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_NEEDED},
                                        {"account", &account, OPTION_FREE},
                                        {"json", &json, OPTION_FLAG}};
    struct emergency_key key = {.id = NULL};
    struct config *config = NULL;
    struct err err;
    enum errc code;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (account != NULL && !account_is_valid(account)) {
        print(stderr, "redoubt: --account must be twelve digits\n");
        return CLI_USAGE;
    }
    code = config_load(config_path, &config, &err);
    code = code == OK ? fetch(config, account, &key, &err) : code;
    code = code == OK ? print_key(config, &key, json != NULL, &err) : code;
    emergency_key_fini(&key);
    config_free(config);
    return cli_end(code, &err);
}

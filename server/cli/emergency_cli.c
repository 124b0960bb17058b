#include "server/cli/emergency_cli.h"

#include "base/print.h"
#include "server/cli/client_env.h"
#include "server/command/command.h"
#include "server/config/root_credentials.h"

enum errc emergency_or_file_key(const struct config *config, struct credentials **ret,
                                struct err *err) {
    static const char *const members[] = {"AccessKeyId", "SecretAccessKey", "AccountId",
                                          "SessionToken"};
    struct server server = SERVER_OF((struct config *)(uintptr_t)config);
    AUTO(json_text_release) json_t *key = NULL;
    struct credentials *file = NULL;
    struct buf line;
    enum errc code = root_credentials_load(config, &file, err);

    if (code != OK || credentials_have_keys(file)) {
        *ret = file;
        return code;
    }
    credentials_free(file);
    code = server_call(&server, "CreateEmergencyKey", NULL, &key, err);
    if (code != OK) {
        return code;
    }
    buf_init(&line, CLIENT_ENV_MAX);
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        buf_append_str(&line, member_text(key, members[i]));
        buf_append_u8(&line, ' ');
    }
    code = line.failed ? err_default(err, ERR_NO_MEMORY)
                       : credentials_read("the emergency key",
                                          &(struct secret){line.data, line.len}, ret, err);
    buf_fini(&line);
    return code;
}

static enum errc run_emergency(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *key = NULL;
    const enum errc code = server_call(&cli->server, "CreateEmergencyKey", cli->request, &key, err);

    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        out_json(cli, key);
    } else {
        print(stderr, "This key has root access to account %s until %s.\n",
              member_text(key, "AccountId"), member_text(key, "Expiration"));
    }
    return (cli->is_json || client_env_print(&cli->server, key)) && fflush(stdout) == 0
               ? OK
               : err_set(err, ERR_IO, "the key could not be printed");
}

const struct command emergency_commands[] = {
    {.words = "access-key emergency",
     .summary = "Print a root key for one hour, as shell exports",
     .description = "The node must be unsealed, but it needs no leader. With --json the output has "
                    "the format of AWS's credential_process.",
     .args = ARGS(OPT_ACCOUNT, OPT_NODE, OPT_JSON),
     .example = "> root.env",
     .run = run_emergency},
    {0}};

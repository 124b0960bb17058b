/* `redoubt access-key emergency`: gets temporary root credentials through the admin socket. */
#include "base/print.h"
#include "server/cli/client_env.h"
#include "server/command/command.h"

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
    return (cli->is_json || client_env_print(&cli->server, true, key)) && fflush(stdout) == 0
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

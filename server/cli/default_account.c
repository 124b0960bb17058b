#include "server/cli/default_account.h"

#include "server/command/signed_client.h"
#include "server/config/root_credentials.h"

enum errc default_account(struct cli *cli, char out[LIMIT_ACCOUNT + 1], struct err *err) {
    const char *account = arg_text(cli, "account");
    struct credentials *credentials = NULL;

    if (account == NULL && cli->server.config == NULL) {
        return signed_client_account(cli->server.endpoint, out, err);
    }
    if (account == NULL && root_credentials_load(cli->server.config, &credentials, NULL) == OK) {
        account = credentials_account(credentials);
    }
    (void)snprintf(out, LIMIT_ACCOUNT + 1, "%s", account != NULL ? account : "");
    credentials_free(credentials);
    return out[0] != '\0' ? OK
                          : cli_usage(cli, err,
                                      "--account is missing, and this node has no single default "
                                      "account");
}

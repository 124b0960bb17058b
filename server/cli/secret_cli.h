/* Functions that the files of `redoubt secret` share. secret_cli.c has the table of commands. */
#ifndef SERVER_CLI_SECRET_CLI_H
#define SERVER_CLI_SECRET_CLI_H

#include "server/app/app_args.h"
#include "server/app/secret_value.h"

#define OPERAND_SECRET_ID                                                                          \
    OPERAND(ARG_SECRET, "secret", "SECRET", "The secret's name or ARN", .member = "SecretId")

/* Parses the operand "secret", and opens the client, which the caller owns. Unless `takes_key` is
 * set, NAME#KEY is wrong usage. `is_cancelled` may be NULL. */
MUSTCHECK enum errc secret_cli_open(struct cli *cli, bool takes_key,
                                    const atomic_bool *is_cancelled, struct secret_reference *ret,
                                    struct app_client **ret_client, struct err *err);
/* Sends `request`. If it fails, the error message begins with "cannot <verb> <id>". */
MUSTCHECK enum errc secret_cli_call(struct app_client *client, const struct app_request *request,
                                    const char *verb, const char *id, json_t **ret,
                                    struct err *err);
/* Says on standard error if the last response came from another region than the client's. */
void secret_cli_note_fallback(const struct app_client *client);

command_fn secret_cli_get, secret_cli_put, secret_cli_edit;

#endif

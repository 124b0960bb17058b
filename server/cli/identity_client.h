/* Exports and applies documents of identities (api/iam/apply/identity_plan.h) for commands. */
#ifndef SERVER_CLI_IDENTITY_CLIENT_H
#define SERVER_CLI_IDENTITY_CLIENT_H

#include "server/command/command.h"

/* Adds the exported accounts to the object `accounts`. If not NULL, `account` limits the export to
 * one account, and `entry` (from directory_name) to one user, group, role or policy. */
MUSTCHECK enum errc identities_export(struct cli *cli, const char *account, const char *entry,
                                      json_t *accounts, struct err *err);
/* Calls ApplyIdentities or ChangeIdentities. `account` and `ret` may be NULL. Returns
 * ERR_LIMIT_EXCEEDED if the document does not fit one request or one commit, and
 * ERR_RESOURCE_NOT_FOUND if the document names something that does not exist. */
MUSTCHECK enum errc identities_send(struct cli *cli, const char *operation, const char *how,
                                    const char *account, const json_t *document, json_t **ret,
                                    struct err *err);
/* Prints a response of ApplyIdentities, as JSON or as lines such as "+ user alice". */
void identities_print_changes(struct cli *cli, const json_t *response);

#endif

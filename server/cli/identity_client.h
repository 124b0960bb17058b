/* Lets commands export and apply identity documents, which describe accounts, users, groups, roles
 * and policies in JSON (see api/iam/apply/identity_plan.h). */
#ifndef SERVER_CLI_IDENTITY_CLIENT_H
#define SERVER_CLI_IDENTITY_CLIENT_H

#include "server/command/command.h"

/* Exports accounts from the server and adds them to the object `accounts`. A non-NULL `account`
 * limits the export to that account. A non-NULL `entry` limits it to one user, group, role or
 * policy, whose name must be in the form that directory_name() produces. */
MUSTCHECK enum errc identities_export(struct cli *cli, const char *account, const char *entry,
                                      json_t *accounts, struct err *err);
/* Sends `document` with `operation`, which is "ApplyIdentities" or "ChangeIdentities". `account`
 * and `ret` may be NULL. Returns ERR_LIMIT_EXCEEDED if the document does not fit in one request or
 * one commit, and ERR_RESOURCE_NOT_FOUND if it names something that does not exist. */
MUSTCHECK enum errc identities_send(struct cli *cli, const char *operation, const char *how,
                                    const char *account, const json_t *document, json_t **ret,
                                    struct err *err);
/* Prints a response of ApplyIdentities, as JSON or as lines such as "+ user alice". The list may
 * also have changes of settings and of failover groups. */
void identities_print_changes(struct cli *cli, const json_t *response);

#endif

/* The sections of a file for `redoubt apply` besides "accounts": the stored settings and the
 * failover groups (docs/apply.md). */
#ifndef SERVER_CLI_DEPLOYMENT_FILE_H
#define SERVER_CLI_DEPLOYMENT_FILE_H

#include "server/command/command.h"

/* Reads a file in JSON or YAML, or standard input if `path` is "-". The caller owns *ret. */
MUSTCHECK enum errc deployment_file_read(const char *path, json_t **ret, struct err *err);
/* Moves these sections out of `document` into an owned object, and checks their form. Sets *ret
 * even after an error. */
MUSTCHECK enum errc deployment_file_split(json_t *document, json_t **ret, struct err *err);

/* Each function appends to the array `changes`, and obeys the command's --prune. */
MUSTCHECK enum errc deployment_apply_settings(struct cli *cli, const json_t *sections, bool is_dry,
                                              json_t *changes, struct err *err);
MUSTCHECK enum errc deployment_apply_groups(struct cli *cli, const json_t *sections, bool is_dry,
                                            json_t *changes, struct err *err);

/* Adds the sections to `document`. */
MUSTCHECK enum errc deployment_export(struct cli *cli, json_t *document, struct err *err);

#endif

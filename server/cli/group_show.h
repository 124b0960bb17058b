/* `redoubt failover-group list` and `show`, and the sentences that `create` and `update` share with
 * them. `group` is a response that describes a group. */
#ifndef SERVER_CLI_GROUP_SHOW_H
#define SERVER_CLI_GROUP_SHOW_H

#include "server/command/command.h"

MUSTCHECK enum errc group_run_list(struct cli *cli, struct err *err);
MUSTCHECK enum errc group_run_show(struct cli *cli, struct err *err);

/* Sets *ret to the owned description of the group in the operand "name". */
MUSTCHECK enum errc group_describe(struct cli *cli, bool lists_matches, json_t **ret,
                                   struct err *err);

void group_print(struct cli *cli, const json_t *group);
void group_print_options(const json_t *group);
void group_print_restarts(const json_t *group);
void group_print_keys(const json_t *group);
void group_print_kept_names(const json_t *group);

#endif

/* The tables of the commands for regions and their secrets. */
#include "server/command/command.h"

extern const struct command status_commands[], region_commands[], replication_commands[],
    promote_commands[], failover_commands[], diff_commands[], overwritten_commands[],
    resource_policy_commands[], rotation_commands[];

const struct command *const bridge_regions[] = {status_commands,      region_commands,
                                                replication_commands, promote_commands,
                                                failover_commands,    diff_commands,
                                                overwritten_commands, resource_policy_commands,
                                                rotation_commands,    NULL};

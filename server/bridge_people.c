/* The tables of the commands for identities, nodes and setup. */
#include "server/command/command.h"

extern const struct command init_commands[], invite_commands[], join_commands[],
    invitation_commands[], apply_commands[], identity_commands[], emergency_commands[],
    access_commands[], node_commands[], node_store_commands[];

const struct command *const bridge_people[] = {init_commands,
                                               invite_commands,
                                               join_commands,
                                               invitation_commands,
                                               apply_commands,
                                               identity_commands,
                                               emergency_commands,
                                               access_commands,
                                               node_commands,
                                               node_store_commands,
                                               NULL};

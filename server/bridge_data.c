/* The tables of the commands that back up, move and audit secrets. */
#include "server/command/command.h"

extern const struct command backup_commands[], backup_list_commands[], backup_restore_commands[],
    backup_secret_commands[], import_commands[], export_commands[], audit_commands[];

const struct command *const bridge_data[] = {
    backup_commands, backup_list_commands, backup_restore_commands, backup_secret_commands,
    import_commands, export_commands,      audit_commands,          NULL};

/* Identifies the commands that free disk space. A node with a full disk still accepts them, using
 * its disk reserve, so that users can free space through the API. The functions have no side
 * effects. */
#ifndef STATE_COMMANDS_DELETION_H
#define STATE_COMMANDS_DELETION_H

#include "model/levels.h"
#include "storage/log_entry.h"

#include <stdbool.h>
#include <stdint.h>

bool command_makes_room(uint16_t type);
/* Returns true if every command of the log entry frees space. */
bool entry_makes_room(struct core_bytes entry);

#endif

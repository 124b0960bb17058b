/* Commands that make room. On a full disk they are let through from what is kept free there, so
 * that people can delete through the API what fills it. Pure. */
#ifndef STATE_COMMANDS_DELETION_H
#define STATE_COMMANDS_DELETION_H

#include "storage/log_entry.h"

#include <stdbool.h>
#include <stdint.h>

/* Members of a lower region level do not let them through. */
enum { LEVEL_OF_DELETIONS = 7 };

bool command_makes_room(uint16_t type);
/* All commands of a log entry do. */
bool entry_makes_room(struct core_bytes entry);

#endif

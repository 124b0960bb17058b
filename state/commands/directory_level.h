/* Computes the region level that a directory command requires: the level of the newest kind of
 * entry that it names. A node of an older release could not apply the command. Pure. */
#ifndef STATE_COMMANDS_DIRECTORY_LEVEL_H
#define STATE_COMMANDS_DIRECTORY_LEVEL_H

#include "state/commands/command.pb-c.h"

unsigned directory_change_level(const Redoubt__DirectoryChange *change);
unsigned directory_copy_level(const Redoubt__DirectoryCopy *copy);

#endif

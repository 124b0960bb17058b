/* Computes the region level that is required for a command that changes IAM identities (the
 * "directory"). Each kind of entry was introduced at some level, and the highest of these levels
 * applies, because a node of an older release could not apply the command. The functions have no
 * side effects. */
#ifndef STATE_COMMANDS_DIRECTORY_LEVEL_H
#define STATE_COMMANDS_DIRECTORY_LEVEL_H

#include "state/commands/command.pb-c.h"

unsigned directory_change_level(const Redoubt__DirectoryChange *change);
unsigned directory_copy_level(const Redoubt__DirectoryCopy *copy);

#endif

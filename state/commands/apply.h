/* Declares the apply function of every command in command.def. */
#ifndef STATE_COMMANDS_APPLY_H
#define STATE_COMMANDS_APPLY_H

#include "state/commands/command.h"

#define X(number, symbol, type, level, sentence) command_apply_fn type##_apply;
#include "state/commands/command.def"
#undef X

#endif

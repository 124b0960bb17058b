/* Declares the apply function of every command in command.def. */
#ifndef STATE_COMMANDS_APPLY_H
#define STATE_COMMANDS_APPLY_H

#include "state/commands/command.h"

#define X(number, symbol, message, level, type)                                                    \
    void message##_apply(struct txn *txn, const struct apply_context *context,                     \
                         const Redoubt__##type *command, Redoubt__Result *result);
#include "state/commands/command.def"
#undef X

#endif

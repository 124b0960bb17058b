/* Environment variables that a secret must not set. The functions have no side effects. */
#ifndef TRANSFER_FILES_ENV_NAMES_H
#define TRANSFER_FILES_ENV_NAMES_H

#include <stdbool.h>

/* Returns true if the variable `name` (in upper case) affects which code a program runs, where it
 * connects, or which certificates it trusts. The list cannot be complete, because any program can
 * give a variable such a meaning. */
bool env_name_is_reserved(const char *name);

#endif

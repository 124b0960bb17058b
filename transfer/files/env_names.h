/* Environment variables that a secret must not set. Pure. */
#ifndef TRANSFER_FILES_ENV_NAMES_H
#define TRANSFER_FILES_ENV_NAMES_H

#include <stdbool.h>

/* Returns whether the upper-case variable controls which code the loader, a shell or a common
 * runtime runs, where programs connect, or which certificates they trust. The list cannot be
 * complete, because any program can give a variable such a meaning. */
bool env_name_is_reserved(const char *name);

#endif

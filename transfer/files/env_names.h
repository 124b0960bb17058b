/* Environment variables that a secret must not set. Pure. */
#ifndef TRANSFER_FILES_ENV_NAMES_H
#define TRANSFER_FILES_ENV_NAMES_H

#include <stdbool.h>

/* Returns whether the variable, written in capitals, tells the loader, a shell or a common runtime
 * which code to run, or tells it where to connect and whom to trust. No such list is complete: any
 * program can give a variable such a meaning. */
bool env_name_is_reserved(const char *name);

#endif

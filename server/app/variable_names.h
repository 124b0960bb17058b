/* Rules for the names of environment variables that get their values from secrets. */
#ifndef SERVER_APP_VARIABLE_NAMES_H
#define SERVER_APP_VARIABLE_NAMES_H

#include <stdbool.h>

enum { VARIABLE_NAME_MAX = 255 };

#define VARIABLE_NAME_RULE                                                                         \
    "A name has up to 255 letters, digits, underscores, dots and hyphens, and starts with a "      \
    "letter or an underscore"

bool variable_name_is_valid(const char *name);

/* Returns NULL if a key of a secret may set the variable. Otherwise returns the reason against it,
 * as a phrase that follows "it". Case is ignored, and a dot or a hyphen counts as an underscore,
 * because several programs do the same. */
const char *variable_name_danger(const char *given);

#endif

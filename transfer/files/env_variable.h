/* Parses the variables of a .env file, in the syntax that shells, dotenv, Compose and systemd
 * share.
 *
 * A line that these programs read differently is refused, with advice on how to write it. Quotes
 * are never part of a value, although `docker run --env-file` keeps them. The functions have no
 * side effects. */
#ifndef TRANSFER_FILES_ENV_VARIABLE_H
#define TRANSFER_FILES_ENV_VARIABLE_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>

struct env_variable {
    size_t line;      /* its first line */
    const char *name; /* points into the text; not NUL-terminated */
    size_t name_len;
    struct buf value;  /* owned by the caller, and reused for each variable */
    bool has_blanks;   /* blanks around the value were dropped */
    bool has_breaks;   /* a \n escape was decoded */
    bool spans_lines;  /* the quotes enclose a line break */
    bool may_continue; /* the next line is either wrapped base64 or an empty variable */
    const char *fault; /* a static error text, or NULL */
};

/* Parses the next variable of a NUL-terminated text, and advances *at and *line. Returns false at
 * the end. Sets `variable->value.failed` if memory runs out. */
bool env_variable_next(const char **at, size_t *line, struct env_variable *variable);

#endif

/* Reads passphrases and root keys from the terminal, standard input or a file. */
#ifndef SERVER_CLI_TYPED_H
#define SERVER_CLI_TYPED_H

#include "base/errc.h"
#include "base/limits.h"

#include <stddef.h>

/* Allocate this with locked_new. `text` ends with a NUL. */
struct typed {
    char text[LIMIT_ROOT_TEXT + 1];
    size_t len;
};

/* Reads a line from the terminal without echo, or else all of standard input. */
MUSTCHECK enum errc typed_read(const char *prompt, struct typed *ret, struct err *err);
/* Reads a passphrase from the file `place`. "-" means standard input, and prompts twice on a
 * terminal. */
MUSTCHECK enum errc typed_passphrase(const char *place, struct typed *ret, struct err *err);

#endif

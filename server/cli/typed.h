/* Reads passphrases, root keys and values from the terminal, standard input or a file. */
#ifndef SERVER_CLI_TYPED_H
#define SERVER_CLI_TYPED_H

#include "base/errc.h"
#include "base/limits.h"
#include "base/wipe.h"

#include <stdbool.h>
#include <stddef.h>

/* Allocate this with locked_new. `text` ends with a NUL. */
struct typed {
    char text[LIMIT_ROOT_TEXT + 1];
    size_t len;
};

/* Reads a line without echo if standard input is a terminal. Otherwise reads all of the input. */
MUSTCHECK enum errc typed_read(const char *prompt, struct typed *ret, struct err *err);
/* Reads one line of at most `max` bytes from the terminal that is standard input, without echo and
 * without its newline. Pasted text of several lines is refused. The caller owns *ret. */
MUSTCHECK enum errc typed_line(const char *prompt, size_t max, struct secret *ret, struct err *err);
/* Reads a passphrase from the file whose path is `place`, or from standard input if `place` is "-".
 * On a terminal, the passphrase must be typed twice. */
MUSTCHECK enum errc typed_passphrase(const char *place, struct typed *ret, struct err *err);
/* Asks on the terminal, and returns true if the answer begins with "y". */
bool typed_yes(const char *question);

#endif

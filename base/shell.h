/* Quotes the words of the commands that the program prints.
 *
 * Operators paste these commands into a shell, and users with few rights choose some of the words.
 * A quoted word reaches the program unchanged, and no shell runs a part of it.
 * tests/lint/quoting.py finds words that bypass this module. Any thread may call these functions.
 */
#ifndef BASE_SHELL_H
#define BASE_SHELL_H

#include "base/buf.h"
#include "base/check.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

enum { SHELL_WORD_MAX = 2048 };

/* Appends the text as one word, which has quotes only if it needs them. The result has no character
 * that print() would escape: those are written as $'\xNN'. */
void shell_word_write(struct buf *out, const char *text, size_t len);

/* Returns the text as one word for a %s. The result lasts to the end of the enclosing block. A word
 * that does not fit becomes TOO_LONG, because a part of it could mean something else. */
#define SHELL(text)         shell_word((char[SHELL_WORD_MAX]){""}, text, false)
/* Works like SHELL for a command's last operand. "--" precedes a word that looks like an option. */
#define SHELL_OPERAND(text) shell_word((char[SHELL_WORD_MAX]){""}, text, true)
/* Tells the lint that the text is a list of words which are quoted already, or are our own. */
#define SHELL_QUOTED(text)  (text)
const char *shell_word(char out[SHELL_WORD_MAX], const char *text, bool is_operand);

/* Writes "redoubt" and the formatted words, each of them quoted. Spaces separate the words, so an
 * argument that is meant as one word must have none. Returns false, and leaves `out` empty, if the
 * command does not fit. */
MUSTCHECK bool shell_format(char *out, size_t size, const char *fmt, va_list args)
    PRINTF_LIKE(3, 0);

#endif

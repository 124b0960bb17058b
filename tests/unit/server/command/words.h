/* Splits a command line as a shell would, for tests of the argument parser. */
#ifndef TESTS_UNIT_SERVER_COMMAND_WORDS_H
#define TESTS_UNIT_SERVER_COMMAND_WORDS_H

#include <stdbool.h>
#include <string.h>

struct words {
    char text[1024];
    char *argv[64];
    int argc;
};

/* Understands quotes. A newline, a pipe, a redirection or a comment ends the command. */
static inline void words_split(const char *line, struct words *ret) {
    char *out = ret->text;

    ret->argc = 0;
    for (line += strspn(line, " "); strchr("\n|<>#", *line) == NULL; line += strspn(line, " ")) {
        char quote = '\0';
        ret->argv[ret->argc++] = out;
        for (; *line != '\0' && (quote != '\0' || strchr(" \n", *line) == NULL); line++) {
            if (*line == quote || (quote == '\0' && strchr("'\"", *line) != NULL)) {
                quote = (char)(quote == '\0' ? *line : '\0');
            } else {
                *out++ = *line;
            }
        }
        *out++ = '\0';
    }
    ret->argv[ret->argc] = NULL;
}

#endif

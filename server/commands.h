/* All commands of the program, grouped into families by their first word.
 *
 * A first word is a command ("server"), a family ("node") or both ("export"). The *_next iterators
 * skip hidden commands. Pass NULL to get the first item; they return NULL after the last. */
#ifndef SERVER_COMMANDS_H
#define SERVER_COMMANDS_H

#include "server/command/command.h"

struct command_family {
    const char *word;
    const char *section; /* heading in `redoubt --help`; NULL selects the heading "More" */
    const char *summary; /* if NULL, the summary of the family's only command is used */
};

const struct command_family *family_next(const struct command_family *after);
const char *family_summary(const struct command_family *family);

/* The next command whose first word is `word`, or the next of all commands if `word` is NULL. */
const struct command *command_next(const char *word, const struct command *after);
/* The second word of the command, or NULL. */
const char *command_verb(const struct command *command);

int commands_dispatch(int argc, char **argv);

#endif

/* Prints the help of a single command, and suggests corrections for mistyped names. */
#ifndef SERVER_COMMAND_HELP_H
#define SERVER_COMMAND_HELP_H

#include "server/command/command.h"

enum { HELP_WIDTH = 100, HELP_TEXT = 1024 };

/* The three functions below return `out`. */

/* Writes the arguments of the usage line: "REGION (--config FILE | --endpoint URL) [--json]". */
const char *help_synopsis(const struct command *command, char out[HELP_TEXT]);
/* Writes one argument as the help shows it, such as "--out FILE", "--json" or "NAME...". */
const char *help_arg_form(const struct arg *arg, char out[HELP_TEXT]);
/* Writes the argument's help text, followed by its default. */
const char *help_arg_text(const struct arg *arg, char out[HELP_TEXT]);
/* Appends a line for each example: `before`, "redoubt", the command's name and the arguments. */
void help_examples(struct buf *out, const struct command *command, const char *before);

void help_print_usage(FILE *out, const struct command *command);
void help_print(FILE *out, const struct command *command);
/* Prints one entry of a help list: the indented `name`, then `text` wrapped at indent `column`. */
void help_print_item(FILE *out, const char *name, size_t column, const char *text);

/* The state of a search for the closest match to the mistyped `word`. Only the text before the
 * first " " or "=" is compared. */
struct suggestion {
    const char *word;
    const char *best; /* NULL until a candidate is close enough */
    size_t distance;
};
/* Returns true if `candidate` is the closest match so far, and has been stored in `best`. */
bool suggestion_consider(struct suggestion *suggestion, const char *candidate);

#endif

/* Colour for standard output. It is used only if standard output is a terminal, TERM is not "dumb"
 * and NO_COLOR is unset or empty (https://no-color.org). */
#ifndef SERVER_COMMAND_COLOUR_H
#define SERVER_COMMAND_COLOUR_H

#include <stdio.h>

enum colour { COLOUR_NONE, COLOUR_RED, COLOUR_YELLOW, COLOUR_GREEN };

/* Colours what is printed next. Set COLOUR_NONE again before the end of the line. */
void colour_set(FILE *out, enum colour colour);
/* Prints `text` in `colour`. Control characters are escaped, as in print(). */
void colour_print(FILE *out, enum colour colour, const char *text);

#endif

#include "server/command/colour.h"

#include "base/print.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_wanted(void) {
    const char *refusal = getenv("NO_COLOR"), *terminal = getenv("TERM");

    return (refusal == NULL || refusal[0] == '\0') &&
           (terminal == NULL || strcmp(terminal, "dumb") != 0) && isatty(STDOUT_FILENO) == 1;
}

void colour_set(FILE *out, enum colour colour) {
    static const int codes[] = {
        [COLOUR_NONE] = 0, [COLOUR_RED] = 31, [COLOUR_YELLOW] = 33, [COLOUR_GREEN] = 32};

    if (is_wanted()) {
        print(out, "\033[%dm", codes[colour]);
    }
}

void colour_print(FILE *out, enum colour colour, const char *text) {
    if (colour == COLOUR_NONE) {
        print(out, "%s", text);
        return;
    }
    colour_set(out, colour);
    print(out, "%s", text);
    colour_set(out, COLOUR_NONE);
}

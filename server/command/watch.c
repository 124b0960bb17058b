#include "server/command/watch.h"

#include "base/print.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { WATCH_SECONDS = 1 };

/* Prints the first `room` columns of a line. ANSI colour sequences have no width, and are printed
 * even in the truncated part, so that the colour is always reset. The text has no other control
 * characters, because print() has escaped them. */
static void print_cut(const char *at, const char *end, size_t room) {
    while (at < end) {
        const bool is_colour = *at == '\033';
        uint32_t character;
        size_t len = is_colour ? 2 + strspn(at + 1, "[0123456789")
                               : print_decode((const uint8_t *)at, (size_t)(end - at), &character);
        len = len > 0 ? len : 1;
        if (is_colour || room > 0) {
            (void)print_bytes(stdout, at, len);
            room -= is_colour ? 0 : 1;
        }
        at += len;
    }
}

static void redraw(const char *text) {
    struct winsize size = {.ws_row = 0};
    unsigned left;

    (void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    left = size.ws_row > 1 ? size.ws_row - 1U : 24;
    print(stdout, "\033[H");
    for (const char *at = text; *at != '\0' && left > 0; left--) {
        const char *end = strchrnul(at, '\n');
        print_cut(at, end, size.ws_col > 0 ? size.ws_col : SIZE_MAX);
        print(stdout, "\033[K\n");
        at = *end == '\n' ? end + 1 : end;
    }
    print(stdout, "\033[J");
}

int watch_page(watch_fn *write_page, void *arg) {
    bool is_terminal = isatty(STDOUT_FILENO) == 1;

    if (is_terminal) {
        print(stdout, "\033[2J");
    }
    for (;;) {
        char *text = NULL;
        size_t len = 0;
        struct err err;
        FILE *out = open_memstream(&text, &len);
        if (out == NULL) {
            print(stderr, "redoubt: out of memory\n");
            return EXIT_FAILURE;
        }
        if (write_page(arg, out, &err) != OK) {
            print(out, "redoubt: %s\n", err.message);
        }
        (void)fclose(out);
        if (is_terminal) {
            redraw(text);
        } else {
            (void)print_bytes(stdout, text, len);
        }
        free(text);
        if (fflush(stdout) != 0) {
            return EXIT_FAILURE; /* nobody reads standard output any more */
        }
        (void)sleep(WATCH_SECONDS);
    }
}

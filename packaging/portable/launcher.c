/* The program bin/redoubt of an archive. It is linked statically, and starts the real program with
 * the bundled loader. An ELF file can name its loader only by an absolute path, but an archive must
 * work in any folder. */
#include "base/self.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

enum { EXIT_CANNOT_EXECUTE = 127 }; /* the status that shells and the loader use */

static int fail(const char *action, const char *path) {
    (void)fprintf(stderr,
                  "redoubt: cannot %s %s: %s. The program needs all folders of its archive. To put "
                  "it on the PATH, create a symbolic link to bin/redoubt instead of a copy.\n",
                  action, path, strerror(errno));
    return EXIT_CANNOT_EXECUTE;
}

int main(int argc, char **argv) {
    const char *started = (const char *)getauxval(AT_EXECFN);
    char prefix[PATH_MAX];
    char loader[PATH_MAX + sizeof(SELF_LOADER)], program[PATH_MAX + sizeof(SELF_PROGRAM)];
    const char *const head[] = {loader, "--argv0", argc > 0 ? argv[0] : "redoubt", program};
    const size_t n_head = sizeof(head) / sizeof(*head), n_rest = argc > 0 ? (size_t)argc - 1 : 0;
    char **arguments;
    int status;

    if (realpath(started, prefix) == NULL) {
        return fail("find", started);
    }
    /* Remove the file's name and then "bin". */
    for (int i = 0; i < 2 && prefix[0] != '\0'; i++) {
        *strrchr(prefix, '/') = '\0';
    }
    (void)snprintf(loader, sizeof(loader), "%s" SELF_LOADER, prefix);
    (void)snprintf(program, sizeof(program), "%s" SELF_PROGRAM, prefix);

    arguments = calloc(n_head + n_rest + 1, sizeof(*arguments));
    if (arguments != NULL) {
        memcpy(arguments, head, sizeof(head));
        memcpy(arguments + n_head, argv + 1, n_rest * sizeof(*arguments));
        (void)execv(loader, arguments);
    }
    status = fail("execute", loader);
    free(arguments);
    return status;
}

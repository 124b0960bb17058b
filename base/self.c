#include "base/self.h"

#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>

static char libraries[PATH_MAX], launcher[PATH_MAX];

static int find_bundled_c_library(struct dl_phdr_info *object, size_t size, void *unused) {
    static const char suffix[] = SELF_LIBRARIES "/libc.so.6";
    const char *path = object->dlpi_name;
    const int prefix_len = (int)strlen(path) - (int)strlen(suffix);

    (void)size, (void)unused;
    if (prefix_len < 0 || strcmp(path + prefix_len, suffix) != 0) {
        return 0;
    }
    (void)snprintf(libraries, sizeof(libraries), "%.*s" SELF_LIBRARIES, prefix_len, path);
    /* AT_BASE is the loader's address. It is zero if the kernel has executed the loader itself. */
    if (getauxval(AT_BASE) == 0) {
        (void)snprintf(launcher, sizeof(launcher), "%.*s" SELF_LAUNCHER, prefix_len, path);
    }
    return 1;
}

void self_init(void) {
    (void)dl_iterate_phdr(find_bundled_c_library, NULL);
    if (launcher[0] != '\0') {
        (void)prctl(PR_SET_NAME, "redoubt"); /* ps and pgrep would show the loader's name */
    }
}

const char *self_running_program(void) {
    return launcher[0] != '\0' ? launcher : "/proc/self/exe";
}

const char *self_started_program(void) {
    return launcher[0] != '\0' ? launcher : (const char *)getauxval(AT_EXECFN);
}

const char *self_bundled_libraries(void) {
    return libraries[0] != '\0' ? libraries : NULL;
}

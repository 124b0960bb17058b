/* What is left to a process that a hostile database may have got hold of. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rotation/database/database_confine.h"

#include "tests/unit/support/skip.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KNOWS_SCOPES = 6 };

static char secret_path[] = "/tmp/redoubt-confine-XXXXXX", ca_path[] = "/tmp/redoubt-ca-XXXXXX";

static bool opens(const char *path, int how) {
    const int fd = open(path, how | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)close(fd);
    }
    return fd >= 0;
}

/* In the child: 0, or the number of what is not as it should be. */
static int look_around(long version) {
    database_confine(ca_path);
    if (!opens("/etc/passwd", O_RDONLY) || !opens("/usr/lib", O_RDONLY | O_DIRECTORY)) {
        return 1;
    }
    if (!opens(ca_path, O_RDONLY)) {
        return 2;
    }
    if (opens(secret_path, O_RDONLY) || opens("/proc/self/maps", O_RDONLY)) {
        return 3;
    }
    if (opens(ca_path, O_WRONLY) || opens("/tmp/redoubt-confine-new", O_WRONLY | O_CREAT)) {
        return 4;
    }
    return version >= KNOWS_SCOPES && kill(getppid(), 0) == 0 ? 5 : 0;
}

static void test_files_and_signals(void **state) {
    const long version =
        syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    int files[2] = {mkstemp(secret_path), mkstemp(ca_path)};
    int status = -1;
    pid_t child;

    if (version < 1) {
        skip_because("this kernel has no Landlock");
    }
    assert_true(files[0] >= 0 && files[1] >= 0);
    child = fork();
    if (child == 0) {
        _exit(look_around(version));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    (void)unlink(secret_path);
    (void)unlink(ca_path);
    (void)close(files[0]);
    (void)close(files[1]);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_and_signals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

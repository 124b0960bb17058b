/* Programs that are run for one piece of work: what they get, what they leave, how they end. */
#include "base/child.h"
#include "base/limits.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/timing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static struct err err;
static char printed[4096];

static int64_t now_ms(void) {
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* By a shell, for a test only; what it printed is in `printed`. */
static enum errc shell(const char *script, struct child_run run) {
    const char *const arguments[] = {"-c", script, NULL};
    struct secret text = {NULL, 0};
    enum errc code;

    run.path = "/bin/sh";
    run.arguments = arguments;
    run.timeout_ms = run.timeout_ms != 0 ? run.timeout_ms : 20 * 1000;
    printed[0] = err.message[0] = '\0';
    code = child_run(&run, &text, &err);
    assert_true(text.len < sizeof(printed));
    if (text.len > 0) {
        memcpy(printed, text.data, text.len);
        printed[text.len] = '\0';
    }
    secret_fini(&text);
    return code;
}

static void test_input_output_and_end(void **state) {
    static const struct child_run speaks = {.input = "two words", .input_len = 9, .output_max = 9};
    struct child_run run = speaks;

    assert_int_equal(shell("cat", run), OK);
    assert_string_equal(printed, "two words");
    run.output_max = 8;
    assert_int_equal(shell("cat", run), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "printed too much output");
    assert_int_equal(shell("yes", run), ERR_UNAVAILABLE);
    assert_int_equal(shell("cat; exit 3", speaks), ERR_INVALID_REQUEST);
    assert_string_equal(err.message, "failed with status 3");
    assert_string_equal(printed, "");
    assert_int_equal(shell("kill -9 $$", speaks), ERR_INVALID_REQUEST);
    assert_string_equal(err.message, "failed by signal 9");
    assert_int_equal(shell("exit 0", speaks), OK); /* nobody has to read */
    run.output_max = 0;
    assert_int_equal(shell("yes | head -c 1000000", run), OK); /* it goes nowhere */
}

static void test_the_most_input(void **state) {
    char *input = calloc(1, LIMIT_CHILD_INPUT + 1);
    struct child_run run = {.input = input, .input_len = LIMIT_CHILD_INPUT, .output_max = 100};

    assert_non_null(input);
    assert_int_equal(shell("wc -c", run), OK);
    assert_int_equal(strtol(printed, NULL, 10), LIMIT_CHILD_INPUT);
    run.input_len++;
    assert_int_equal(shell("wc -c", run), ERR_IO);
    free(input);
}

static void test_a_program_that_is_none(void **state) {
    struct child_run run = {.path = "/nowhere/at/all", .timeout_ms = 1000};

    assert_int_equal(child_run(&run, NULL, &err), ERR_IO);
    assert_string_equal(err.message, strerror(ENOENT));
    run.path = "/etc/passwd";
    assert_int_equal(child_run(&run, NULL, &err), ERR_IO);
    assert_string_equal(err.message, strerror(EACCES));
}

/* --- what it gets --- */

static void test_its_place(void **state) {
    const struct child_run run = {.output_max = sizeof(printed) - 1};

    assert_int_equal(shell("pwd; read -r id name is parent group session rest < /proc/$$/stat;"
                           "[ $session = $$ ] && [ $group = $$ ]",
                           run),
                     OK);
    assert_string_equal(printed, "/\n");
}

static void test_nothing_is_inherited(void **state) {
    const struct child_run run = {.output_max = sizeof(printed) - 1};
    const int open_file = open("/dev/null", O_RDONLY); /* without O_CLOEXEC */

    assert_true(open_file >= 0);
    assert_int_equal(setenv("REDOUBT_TEST_WORD", "inherited", 1), 0);
    assert_int_equal(shell("env | grep -v ^PWD= | grep -v ^_= | cut -d= -f1 | sort | xargs", run),
                     OK);
    assert_string_equal(printed, "LANG PATH\n");
    assert_int_equal(shell("ls /proc/self/fd | xargs", run), OK);
    assert_string_equal(printed, "0 1 2 3\n"); /* the last is the folder */
    assert_int_equal(shell("ulimit -c", run), OK);
    assert_string_equal(printed, "0\n");
    assert_int_equal(shell("grep -E '^Sig(Ign|Blk)' /proc/self/status | cut -f2 | xargs", run), OK);
    assert_string_equal(printed, "0000000000000000 0000000000000000\n");
    (void)close(open_file);
}

static void test_a_part_of_the_server_has_its_environment(void **state) {
    const struct child_run run = {.output_max = 100, .is_part_of_server = true};

    assert_int_equal(setenv("REDOUBT_TEST_WORD", "inherited", 1), 0);
    assert_int_equal(shell("echo $REDOUBT_TEST_WORD", run), OK);
    assert_string_equal(printed, "inherited\n");
}

/* As root, or as somebody with three capabilities, of which the program must have none. */
static void test_another_user(void **state) {
    const uid_t me = geteuid();
    struct child_run run = {.output_max = 100};
    struct child_user nobody;

    assert_int_equal(child_user_find("no-such-user-here", &nobody, &err), ERR_INVALID_PARAMETER);
    assert_int_equal(child_user_find("nobody", &nobody, &err), OK);
    run.user = &nobody;
    if (child_check("/bin/sh", &nobody, &err) != OK) {
        assert_int_not_equal(me, 0);
        assert_non_null(strstr(err.message, "CAP_SETUID"));
        skip_because("needs root, to run a program as another user");
    }
    assert_int_equal(shell("id -un; id -G | wc -w", run), OK);
    assert_string_equal(printed, "nobody\n1\n");
    assert_int_equal(
        shell("grep -E '^Cap(Prm|Eff|Amb)|^NoNewPrivs' /proc/self/status | cut -f2 | xargs", run),
        OK);
    assert_string_equal(printed, "0000000000000000 0000000000000000 0000000000000000 1\n");
    run.timeout_ms = 100;
    assert_int_equal(shell("sleep 1000", run), ERR_UNAVAILABLE); /* it can be ended */
    assert_int_equal(child_check("/etc/passwd", &nobody, &err), ERR_ACCESS_DENIED);
    assert_int_equal(child_check("/etc", &nobody, &err), ERR_ACCESS_DENIED);
    assert_int_equal(geteuid(), me); /* nobody else has changed */
}

/* --- how it ends --- */

static void test_time(void **state) {
    struct child_run run = {.output_max = 100, .timeout_ms = 300};
    int64_t before = now_ms();

    assert_int_equal(shell("sleep 1000", run), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "timed out");
    assert_int_equal(shell("trap '' TERM INT HUP; while :; do sleep 1; done", run),
                     ERR_UNAVAILABLE);
    assert_int_equal(shell("exec >&-; sleep 1000", run), ERR_UNAVAILABLE);
    assert_duration(now_ms() - before, 900, 10 * 1000);
}

/* Killed ones may stay for who reaps them. */
static bool is_alive(pid_t pid) {
    char path[64], line[512] = "";
    const char *end;
    FILE *file;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    end = fgets(line, sizeof(line), file) != NULL ? strrchr(line, ')') : NULL;
    (void)fclose(file);
    return end != NULL && end[2] != 'Z';
}

/* They hold its output open, and are killed with its group. */
static void test_what_it_leaves_behind(void **state) {
    const struct child_run run = {.output_max = 100};
    const int64_t before = now_ms();
    pid_t left;

    assert_int_equal(shell("sleep 1000 & echo $!", run), OK);
    left = (pid_t)strtol(printed, NULL, 10);
    assert_true(left > 1);
    while (is_alive(left)) {
        assert_in_range(now_ms() - before, 0, 10 * 1000);
        (void)usleep(1000);
    }
}

static void *cancel_soon(void *arg) {
    (void)usleep(100 * 1000);
    atomic_store((atomic_bool *)arg, true);
    return NULL;
}

/* As in a container, whose first process this is. */
static void test_no_zombies(void **state) {
    const struct child_run run = {.output_max = sizeof(printed) - 1};

    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0), 0);
    assert_int_equal(shell("(sleep 100 & sleep 100) & exit 3", run), ERR_INVALID_REQUEST);
    assert_string_equal(err.message, "failed with status 3");
    assert_int_equal(waitpid(-1, NULL, 0), -1);
    assert_int_equal(errno, ECHILD);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0), 0);
}

static void test_cancelled(void **state) {
    atomic_bool is_cancelled = false;
    const struct child_run run = {.is_cancelled = &is_cancelled, .timeout_ms = 60 * 1000};
    const int64_t before = now_ms();
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, cancel_soon, &is_cancelled), 0);
    assert_int_equal(shell("sleep 1000", run), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "cancelled");
    assert_duration(now_ms() - before, 50, 10 * 1000);
    assert_int_equal(pthread_join(thread, NULL), 0);
}

/* Many at once: no one's pipe stays open in another's child. */
static void *run_some(void *arg) {
    static const char *const arguments[] = {"-c", "cat", NULL};

    for (int i = 0; i < 20; i++) {
        const struct child_run run = {.path = "/bin/sh",
                                      .arguments = arguments,
                                      .input = arg,
                                      .input_len = 1,
                                      .output_max = 10,
                                      .timeout_ms = 60 * 1000};
        struct secret text = {NULL, 0};
        if (child_run(&run, &text, NULL) != OK || text.len != 1 || text.data[0] != *(char *)arg) {
            return arg;
        }
        secret_fini(&text);
    }
    return NULL;
}

static void test_many_at_once(void **state) {
    static char names[] = "abcdefgh";
    pthread_t threads[8];
    void *failed;

    for (size_t i = 0; i < ARRAY_LEN(threads); i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, run_some, &names[i]), 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(threads); i++) {
        assert_int_equal(pthread_join(threads[i], &failed), 0);
        assert_null(failed);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_input_output_and_end),
        cmocka_unit_test(test_the_most_input),
        cmocka_unit_test(test_a_program_that_is_none),
        cmocka_unit_test(test_its_place),
        cmocka_unit_test(test_nothing_is_inherited),
        cmocka_unit_test(test_a_part_of_the_server_has_its_environment),
        cmocka_unit_test(test_another_user),
        cmocka_unit_test(test_time),
        cmocka_unit_test(test_what_it_leaves_behind),
        cmocka_unit_test(test_no_zombies),
        cmocka_unit_test(test_cancelled),
        cmocka_unit_test(test_many_at_once),
    };
    (void)signal(SIGPIPE, SIG_IGN); /* as the server does */
    return cmocka_run_group_tests(tests, NULL, NULL);
}

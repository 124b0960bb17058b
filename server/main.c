/* The `redoubt` program: hardens the process, then runs a command. */
#include "server/commands.h"

#include "base/folder.h"
#include "base/print.h"
#include "base/self.h"
#include "crypto/tls/tls.h"
#include "net/aws/credential_fetch.h"
#include "net/proxy.h"
#include "server/app/run_program.h"
#include "server/command/full_disk_exit.h"
#include "server/dev/dev.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* This process holds secrets. It writes no core files, refuses debuggers of the same user, and
 * creates files that only its owner can read. */
static void harden(bool runs_program) {
    struct rlimit core = {0, 0};

    /* A hard limit cannot be raised again, and the program of `redoubt run` would inherit it. */
    if (runs_program) {
        run_program_note_inheritance();
        (void)getrlimit(RLIMIT_CORE, &core);
        core.rlim_cur = 0;
    }
    (void)umask(077);
    (void)setrlimit(RLIMIT_CORE, &core);
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    /* libcurl would write the keys of our connections into the file that it names. */
    (void)unsetenv("SSLKEYLOGFILE");
    (void)signal(SIGPIPE, SIG_IGN);
}

/* The loader binds a function of a library at its first call, and saves all vector registers on the
 * stack meanwhile. They hold what memcpy has copied last, which may be a secret, and nobody wipes
 * that copy. Only the environment makes the loader bind everything at the start, so a process that
 * holds secrets for long executes itself again. If that fails, the process continues without. */
static void bind_libraries_now(char **argv) {
    static const char variable[] = "LD_BIND_NOW", ours[] = "redoubt";
    const char *value = getenv(variable), *self = self_started_program();

    if (value != NULL && value[0] != '\0' && strcmp(value, ours) != 0) {
        return;
    }
    /* A program with file capabilities may lose the variable, and would execute itself for ever. */
    if ((value == NULL || value[0] == '\0') && self != NULL && getauxval(AT_SECURE) == 0 &&
        setenv(variable, ours, 1) == 0) {
        (void)execv(self, argv);
    }
    (void)unsetenv(variable);
}

/* Detects a failed write, for example to a full disk. A reader that closes the pipe early, such as
 * `head`, is not a failure. */
static bool output_is_lost(void) {
    struct pollfd out = {.fd = STDOUT_FILENO};
    const bool has_failed = fflush(stdout) != 0 || ferror(stdout) != 0;

    return has_failed && !(poll(&out, 1, 0) > 0 && (out.revents & POLLERR) != 0);
}

/* The process of `redoubt dev --test` relays all requests, so secrets pass through it too. The
 * option may be abbreviated, or be written as --test=yes. */
static bool serves_secrets(int argc, char **argv) {
    if (argc < 2) {
        return false;
    }
    for (int i = 2; i < argc && strcmp(argv[1], "dev") == 0; i++) {
        if (strncmp(argv[i], "--te", strlen("--te")) == 0) {
            return true;
        }
    }
    return strcmp(argv[1], "server") == 0 || strcmp(argv[1], "agent") == 0 ||
           strcmp(argv[1], "run") == 0 || strcmp(argv[1], DEV_TEST_NODE) == 0;
}

/* A closed standard stream would become the next socket or file that the program opens, which would
 * then receive a secret's value. The placeholder cannot be read or written, and is not inherited.
 */
static void reserve_closed_streams(void) {
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) < 0) {
            (void)open("/", O_PATH | O_CLOEXEC);
        }
    }
}

int main(int argc, char **argv) {
    int status;

    self_init();
    if (serves_secrets(argc, argv)) {
        bind_libraries_now(argv);
    }
    reserve_closed_streams();
    harden(argc > 1 && strcmp(argv[1], "run") == 0);
    full_disk_exit_init(argv);
    folder_note_start();
    tls_global_init();
    /* A server undoes both: it has settings for its proxy, and nobody to prompt. */
    proxy_follow_environment();
    credential_fetch_allow_prompts(true);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    status = commands_dispatch(argc, argv);
    if (status == EXIT_SUCCESS && output_is_lost()) {
        print(stderr, "redoubt: the output could not be written completely\n");
        return EXIT_FAILURE;
    }
    return status;
}

#include "server/app/run_cleaner.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Nobody writes to the pipe, so the read returns when the last writer has gone. */
static _Noreturn void clean_up(struct run_files *files, const _Atomic(pid_t) *victim, int pipe) {
    char byte;

    (void)prctl(PR_SET_NAME, "redoubt-cleaner");
    while (read(pipe, &byte, 1) < 0 && errno == EINTR) {
    }
    /* The program's parent-death signal misses its children, and is lost if it changes its user. */
    if (atomic_load(victim) != 0) {
        (void)kill(atomic_load(victim), SIGKILL);
    }
    run_files_free(files);
    _exit(0);
}

static enum errc refuse(int error, struct err *err) {
    return err_set(err, ERR_IO, "cannot start the process that cleans up after the program: %s",
                   strerror(error));
}

enum errc run_cleaner_start(struct run_files *files, struct run_cleaner *ret, struct err *err) {
    _Atomic(pid_t) *victim =
        mmap(NULL, sizeof(*victim), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sigset_t all, former;
    int ends[2], error;
    pid_t pid;

    if (victim == MAP_FAILED || pipe2(ends, O_CLOEXEC) != 0) {
        return refuse(errno, err);
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &former);
    pid = fork();
    if (pid == 0) {
        (void)close(ends[1]);
        (void)setsid();
        clean_up(files, victim, ends[0]);
    }
    error = errno;
    (void)sigprocmask(SIG_SETMASK, &former, NULL);
    (void)close(ends[0]);
    if (pid < 0) {
        (void)close(ends[1]);
        return refuse(error, err);
    }
    *ret = (struct run_cleaner){.pid = pid, .pipe = ends[1], .victim = victim};
    return OK;
}

void run_cleaner_stop(struct run_cleaner *cleaner) {
    if (cleaner->pid > 0) {
        (void)kill(cleaner->pid, SIGKILL);
        (void)waitpid(cleaner->pid, NULL, 0);
    }
    if (cleaner->victim != NULL) {
        (void)close(cleaner->pipe);
        (void)munmap(cleaner->victim, sizeof(*cleaner->victim));
    }
    *cleaner = (struct run_cleaner){.pid = 0};
}

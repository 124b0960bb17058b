#include "base/child.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/world.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    LOOK_MS = 10, /* so often it is looked whether the program has ended, or was cancelled */
    REPORT_FD = STDERR_FILENO + 1,
};

extern char **environ;

/* Pipes to a child; -1 where there is none. */
struct pipes {
    int input[2];
    int output[2];
    int report[2]; /* closed when the program runs; else errno comes */
};

static int64_t mono_ms(void) {
    return (int64_t)world_mono_ms(world_system());
}

static void shut(int *fd) {
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* --- in the child, before it is another program: system calls only --- */

static _Noreturn void give_up(int report) {
    const int error = errno;

    (void)!write(report, &error, sizeof(error));
    _exit(127);
}

/* By system calls of its own: the C library's functions would have all threads of the process do
 * the same. What the process is already needs no right. */
static bool become_user(const struct child_user *user) {
    return user == NULL || (user->uid == getuid() && user->gid == getgid()) ||
           (syscall(SYS_setgroups, 0, NULL) == 0 &&
            syscall(SYS_setresgid, user->gid, user->gid, user->gid) == 0 &&
            syscall(SYS_setresuid, user->uid, user->uid, user->uid) == 0);
}

static void reset_signals(void) {
    const struct sigaction usual = {.sa_handler = SIG_DFL};
    sigset_t none;

    for (int i = 1; i < NSIG; i++) {
        (void)sigaction(i, &usual, NULL); /* those of the C library and SIGKILL stay */
    }
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Its standard files and the report are all that is left open. */
static bool keep_files(const struct pipes *pipes, bool is_interactive) {
    const int input = pipes->input[0] >= 0 ? pipes->input[0] : open("/dev/null", O_RDONLY);
    const int nowhere = open("/dev/null", O_WRONLY);

    if (input < 0 || nowhere < 0 || (!is_interactive && dup2(input, STDIN_FILENO) < 0) ||
        dup2(pipes->output[1] >= 0 ? pipes->output[1] : nowhere, STDOUT_FILENO) < 0 ||
        (!is_interactive && dup2(nowhere, STDERR_FILENO) < 0)) {
        return false;
    }
    if (pipes->report[1] == REPORT_FD ? fcntl(REPORT_FD, F_SETFD, FD_CLOEXEC) != 0
                                      : dup3(pipes->report[1], REPORT_FD, O_CLOEXEC) < 0) {
        return false;
    }
    closefrom(REPORT_FD + 1);
    return true;
}

/* Of the server's capabilities none passes to the program. */
static bool give_little(void) {
    static const struct rlimit none = {0, 0};

    return chdir("/") == 0 && setrlimit(RLIMIT_CORE, &none) == 0 &&
           prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) == 0 &&
           prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

static _Noreturn void look_at(const char *path) {
    struct stat file;

    if (stat(path, &file) != 0 || access(path, X_OK) != 0) {
        give_up(REPORT_FD);
    }
    if (!S_ISREG(file.st_mode)) {
        errno = EACCES;
        give_up(REPORT_FD);
    }
    _exit(0);
}

static _Noreturn void turn_into(const struct child_run *run, char *const *arguments,
                                const struct pipes *pipes) {
    static char path[] = "PATH=/usr/local/bin:/usr/bin:/bin", lang[] = "LANG=C.UTF-8";
    static char *const little[] = {path, lang, NULL};

    /* A session of its own has no terminal: who starts the server in his lets no program type
     * there. The server's own tools may ask him something. */
    if ((!run->is_interactive && (run->is_part_of_server ? setpgid(0, 0) : setsid()) < 0) ||
        !keep_files(pipes, run->is_interactive)) {
        give_up(pipes->report[1]);
    }
    if (!become_user(run->user) || (!run->is_part_of_server && !give_little())) {
        give_up(REPORT_FD);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* nobody would end it in time any more */
    if (arguments == NULL) {
        look_at(run->path);
    }
    reset_signals();
    (void)execve(run->path, arguments, run->is_part_of_server ? environ : little);
    give_up(REPORT_FD);
}

/* --- in this process --- */

/* Of a large process, copying the page tables takes long: the child borrows its memory until it is
 * another program. But not as another user, by whom the kernel would then judge that memory. */
static pid_t divide(const struct child_run *run, char *const *arguments,
                    const struct pipes *pipes) {
    const pid_t child = run->user != NULL ? fork() : vfork();

    if (child == 0) {
        turn_into(run, arguments, pipes);
    }
    return child;
}

/* 0, or why the program does not run. `arguments` NULL: the child only looks whether it could. */
static int start(const struct child_run *run, char *const *arguments, struct pipes *pipes,
                 pid_t *ret) {
    sigset_t all, former;
    int error = 0;
    ssize_t n;

    /* A handler of ours must not run in the child. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &former);
    *ret = divide(run, arguments, pipes);
    error = *ret < 0 ? errno : 0;
    (void)pthread_sigmask(SIG_SETMASK, &former, NULL);
    shut(&pipes->report[1]);
    if (error != 0) {
        return error;
    }
    while ((n = read(pipes->report[0], &error, sizeof(error))) < 0 && errno == EINTR) {
    }
    if (n == 0) {
        return 0;
    }
    while (waitpid(*ret, NULL, 0) < 0 && errno == EINTR) {
    }
    return n == sizeof(error) ? error : EIO;
}

static void pipes_close(struct pipes *pipes) {
    shut(&pipes->input[0]);
    shut(&pipes->input[1]);
    shut(&pipes->output[0]);
    shut(&pipes->output[1]);
    shut(&pipes->report[0]);
    shut(&pipes->report[1]);
}

/* The whole input lies in the pipe before the program starts: nobody has to feed it, or to bear a
 * program that does not read. */
static bool fill(const struct child_run *run, int pipe) {
    return run->input_len <= LIMIT_CHILD_INPUT &&
           write(pipe, run->input, run->input_len) == (ssize_t)run->input_len;
}

static bool pipes_open(const struct child_run *run, struct pipes *ret) {
    *ret = (struct pipes){.input = {-1, -1}, .output = {-1, -1}, .report = {-1, -1}};
    if (pipe2(ret->report, O_CLOEXEC) != 0 ||
        (run->output_max > 0 && pipe2(ret->output, O_CLOEXEC) != 0) ||
        (run->input_len > 0 &&
         (pipe2(ret->input, O_CLOEXEC) != 0 || fcntl(ret->input[1], F_SETFL, O_NONBLOCK) != 0 ||
          !fill(run, ret->input[1])))) {
        pipes_close(ret);
        return false;
    }
    return true;
}

/* What is there: true at its end, or when it is too much. */
static bool hear(int fd, struct secret *text, size_t room) {
    const ssize_t n = read(fd, text->data + text->len, room - text->len);

    text->len += n > 0 ? (size_t)n : 0;
    return n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN) || text->len == room;
}

static bool has_ended(pid_t child) {
    siginfo_t end = {.si_pid = 0};

    return waitid(P_PID, (id_t)child, &end, WEXITED | WNOHANG | WNOWAIT) != 0 || end.si_pid != 0;
}

/* Until it has ended: closing its output is not its end, and what it has started may hold that open
 * for longer. NULL, or why it is not waited for any more. */
static const char *attend(const struct child_run *run, pid_t child, int end, int output,
                          struct secret *text, size_t room) {
    const int64_t until_ms = mono_ms() + run->timeout_ms;
    /* Of a file that is none, poll says nothing. */
    struct pollfd watched[] = {{.fd = output, .events = POLLIN}, {.fd = end, .events = POLLIN}};

    for (;;) {
        const bool is_over = has_ended(child); /* asked first: then all it printed is in the pipe */
        int n;
        watched[1].fd = is_over ? -1 : end;
        n = poll(watched, ARRAY_LEN(watched), is_over ? 0 : LOOK_MS);
        if (n > 0 && watched[0].revents != 0 && hear(output, text, room)) {
            watched[0].fd = -1;
        }
        if (room > 0 && text->len == room) {
            return "printed too much output";
        }
        if (is_over && n == 0) {
            return NULL;
        }
        if (run->is_cancelled != NULL && atomic_load(run->is_cancelled)) {
            return "cancelled";
        }
        if (!is_over && mono_ms() >= until_ms) {
            return "timed out";
        }
    }
}

static uint64_t hash_command(char *const *arguments) {
    uint64_t hash = FNV1A_START;

    for (; *arguments != NULL; arguments++) {
        hash = fnv1a(hash, *arguments, strlen(*arguments) + 1);
    }
    return hash;
}

/* Collects the processes that have ended, and returns whether none is left. `processes` is a
 * child's id, or its negative for the child's process group. The child's own children are ours to
 * collect if this is the first process of a container. */
static bool reap(pid_t processes, int *ret_status) {
    int status;
    pid_t ended;

    while ((ended = waitpid(processes, &status, WNOHANG)) > 0) {
        *ret_status = ended == abs(processes) ? status : *ret_status;
    }
    return ended < 0;
}

/* Children that were killed and have not ended. */
static struct {
    pthread_mutex_t lock;
    size_t n;
    struct stuck_child {
        pid_t processes;
        uint64_t command;
    } each[LIMIT_CHILDREN_STUCK];
} stuck = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool may_start(uint64_t command) {
    bool may = true;
    size_t n_left = 0;
    int status = 0;

    CHECK(pthread_mutex_lock(&stuck.lock) == 0);
    for (size_t i = 0; i < stuck.n; i++) {
        if (!reap(stuck.each[i].processes, &status)) {
            may = may && stuck.each[i].command != command;
            stuck.each[n_left++] = stuck.each[i];
        }
    }
    stuck.n = n_left;
    CHECK(pthread_mutex_unlock(&stuck.lock) == 0);
    return may && n_left < ARRAY_LEN(stuck.each);
}

/* Kills `processes` (see reap) while their number is still taken. Returns the child's status. */
static int finish(pid_t processes, uint64_t command) {
    int status = -1;

    (void)kill(processes, SIGKILL);
    for (int waited_ms = 0; waited_ms < LIMIT_CHILD_KILL_MS; waited_ms++) {
        if (reap(processes, &status)) {
            return status;
        }
        (void)poll(NULL, 0, 1);
    }
    CHECK(pthread_mutex_lock(&stuck.lock) == 0);
    if (stuck.n < ARRAY_LEN(stuck.each)) {
        stuck.each[stuck.n++] = (struct stuck_child){processes, command};
    }
    CHECK(pthread_mutex_unlock(&stuck.lock) == 0);
    return status;
}

/* Starts the program and closes the child's ends of the pipes. After an error all are closed. */
static enum errc launch(const struct child_run *run, struct pipes *pipes, pid_t *ret,
                        uint64_t *ret_command, struct err *err) {
    char *arguments[CHILD_ARGUMENTS_MAX + 2] = {(char *)(uintptr_t)run->path};
    int error;

    for (size_t i = 0; run->arguments != NULL && run->arguments[i] != NULL; i++) {
        CHECK(i < CHILD_ARGUMENTS_MAX);
        arguments[i + 1] = (char *)(uintptr_t)run->arguments[i];
    }
    *ret_command = hash_command(arguments);
    if (!may_start(*ret_command)) {
        pipes_close(pipes);
        return err_set(err, ERR_BUSY, "an earlier run is stuck, probably on a hung file system");
    }
    error = start(run, arguments, pipes, ret);
    if (error != 0) {
        pipes_close(pipes);
        return err_set(err, ERR_IO, "%s", strerror(error));
    }
    shut(&pipes->input[0]);
    shut(&pipes->output[1]);
    return OK;
}

static enum errc judge(const char *why, int status, struct err *err) {
    if (why != NULL) {
        return err_set(err, ERR_UNAVAILABLE, "%s", why);
    }
    if (WIFSIGNALED(status)) {
        return err_set(err, ERR_INVALID_REQUEST, "failed by signal %d", WTERMSIG(status));
    }
    return WEXITSTATUS(status) == 0
               ? OK
               : err_set(err, ERR_INVALID_REQUEST, "failed with status %d", WEXITSTATUS(status));
}

/* Started, heard and ended; `text` has `room`. */
static enum errc run_through(const struct child_run *run, struct secret *text, size_t room,
                             struct err *err) {
    struct pipes pipes;
    const char *why;
    pid_t child = 0;
    uint64_t command;
    int status, end;
    enum errc code;

    if (!pipes_open(run, &pipes)) {
        return err_set(err, ERR_IO, "cannot create a pipe for the program's input");
    }
    code = launch(run, &pipes, &child, &command, err);
    if (code != OK) {
        return code;
    }
    shut(&pipes.input[1]);      /* the input ends here */
    end = pidfd_open(child, 0); /* or -1: then its end is noticed a little later */
    why = attend(run, child, end, pipes.output[0], text, room);
    shut(&end);
    status = finish(run->is_interactive ? child : -child, command);
    pipes_close(&pipes);
    return judge(why, status, err);
}

enum errc child_run(const struct child_run *run, struct secret *ret, struct err *err) {
    const size_t room = run->output_max > 0 ? run->output_max + 1 : 0;
    struct secret text = {NULL, 0};
    enum errc code;

    if (room > 0 && !secret_init(&text, room)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    text.len = 0;
    code = run_through(run, &text, room, err);
    if (code != OK || ret == NULL) {
        secret_fini(&text);
        return code;
    }
    *ret = text;
    return OK;
}

/* --- programs that stay --- */

enum errc child_service_start(const struct child_run *run, struct child_service *ret,
                              struct err *err) {
    struct pipes pipes = {.input = {-1, -1}, .output = {-1, -1}, .report = {-1, -1}};
    struct child_service service = {.pid = 0};
    enum errc code;

    if (pipe2(pipes.report, O_CLOEXEC) != 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pipes.input) != 0) {
        code = err_set(err, ERR_IO, "cannot create a socket for the child process: %s",
                       strerror(errno));
        pipes_close(&pipes);
        return code;
    }
    code = launch(run, &pipes, &service.pid, &service.command, err);
    if (code == OK) {
        shut(&pipes.report[0]);
        service.socket = pipes.input[1];
        *ret = service;
    }
    return code;
}

void child_service_stop(struct child_service *service) {
    if (service->pid != 0) {
        (void)finish(-service->pid, service->command);
        shut(&service->socket);
        service->pid = 0;
    }
}

bool child_service_is_running(struct child_service *service) {
    if (service->pid != 0 && has_ended(service->pid)) {
        child_service_stop(service);
    }
    return service->pid != 0;
}

/* --- users --- */

enum errc child_user_find(const char *name, struct child_user *ret, struct err *err) {
    enum { ROOM = 16 * 1024 };
    struct passwd entry, *found = NULL;
    char *text = malloc(ROOM);
    int error;

    if (text == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    error = getpwnam_r(name, &entry, text, ROOM, &found);
    if (found != NULL) {
        *ret = (struct child_user){.uid = entry.pw_uid, .gid = entry.pw_gid};
    }
    free(text);
    return found != NULL ? OK
                         : err_set(err, ERR_INVALID_PARAMETER, "there is no user %s%s%s", name,
                                   error != 0 ? ": " : "", error != 0 ? strerror(error) : "");
}

enum errc child_check(const char *path, const struct child_user *user, struct err *err) {
    const struct child_run run = {.path = path, .user = user};
    struct pipes pipes;
    pid_t child;
    int error, status = 0;

    if (!pipes_open(&run, &pipes)) {
        return err_set(err, ERR_IO, "cannot create a pipe: %s", strerror(errno));
    }
    error = start(&run, NULL, &pipes, &child);
    pipes_close(&pipes);
    if (error == 0) {
        /* Ended or not, it can be asked whether it may be. */
        error = kill(child, 0) != 0 ? errno : 0;
        while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
        }
        error = status != 0 ? EPERM : error; /* ended for what it tried */
    }
    if (error == EPERM) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "the server may not run programs as another user: it needs the capabilities "
                       "CAP_SETUID, CAP_SETGID and CAP_KILL");
    }
    return error == 0 ? OK : err_set(err, ERR_ACCESS_DENIED, "%s", strerror(error));
}

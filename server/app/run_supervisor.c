#include "server/app/run_supervisor.h"

#include "base/print.h"
#include "base/world.h"
#include "server/app/group_sentinel.h"
#include "server/app/process_tree.h"
#include "server/app/run_cleaner.h"
#include "server/app/run_source.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

enum {
    SCAN_MS = 25,         /* the first interval between scans for the processes of a restart */
    KILLED_MS = 2 * 1000, /* a restart waits this long for children that survive SIGKILL */
    HANDLER_MS = 1000,    /* a new program gets this long to install its signal handler */
    REWRITE_MS = 1000,
    SIGNAL_STATUS = 128,
};

/* The state of a restart, from the SIGTERM until the next start. */
struct restart {
    bool is_running;
    bool is_cancelled; /* the user wants the program to end, so it is not started again */
    bool has_told_children, has_killed;
    uint64_t began_ms;
    struct process_tree children;
};

/* All times are monotonic. */
struct supervisor {
    const struct run_plan *plan;
    const struct run_program *program;
    const struct run_watch_options *watch;
    struct run_files *files;
    struct run_cleaner cleaner;
    struct group_sentinel sentinel;
    struct run_source *source;
    int signal_fd, source_fd;
    bool has_terminal;
    bool has_modes;
    struct termios modes; /* the terminal's, from before the first start */

    pid_t pid;  /* 0 after the program has ended */
    int status; /* its wait status */
    uint64_t started_ms;
    struct run_values values; /* the files' contents, and the variables for the next start */
    struct run_values news;   /* newer values, whose files have not been written yet */
    bool has_news, has_write_failed;
    uint64_t news_due_ms, news_earliest_ms; /* see change_delay_due */
    bool needs_restart, needs_signal;
    uint64_t no_restart_until_ms; /* the program may be shutting down at the user's request */
    struct restart restart;
    uint64_t wake_ms;
};

static uint64_t now_ms(void) {
    return world_mono_ms(world_system());
}

static void wake_at(struct supervisor *self, uint64_t at_ms) {
    self->wake_ms = at_ms < self->wake_ms ? at_ms : self->wake_ms;
}

/* Returns true if the time has come, and otherwise arranges to wake up at that time. */
static bool is_due(struct supervisor *self, uint64_t at_ms) {
    if (now_ms() >= at_ms) {
        return true;
    }
    wake_at(self, at_ms);
    return false;
}

/* Lets a signal have its default effect on this process. The kernel ignores it for process 1. */
static void suffer(int number) {
    sigset_t one;

    (void)sigemptyset(&one);
    (void)sigaddset(&one, number);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    (void)pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    (void)pthread_sigmask(SIG_BLOCK, &one, NULL);
}

/* --- the terminal --- */

static int open_terminal(void) {
    return open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

static void note_terminal(struct supervisor *self) {
    const int fd = open_terminal();

    self->has_terminal = fd >= 0 || tcgetpgrp(STDIN_FILENO) >= 0;
    if (fd >= 0) {
        self->has_modes = tcgetpgrp(fd) == getpgrp() && tcgetattr(fd, &self->modes) == 0;
        (void)close(fd);
    }
}

/* A shell takes the terminal for a group of its own, and changes its modes. If it is killed, it
 * gives neither back. The terminal is never taken from a group that still has a process. */
static void recover_terminal(const struct supervisor *self) {
    const int fd = self->has_terminal ? open_terminal() : -1;
    const pid_t owner = fd >= 0 ? tcgetpgrp(fd) : -1;

    if (owner > 0 && kill(-owner, 0) != 0 && errno == ESRCH) {
        (void)tcsetpgrp(fd, getpgrp());
    }
    if (fd >= 0 && self->has_modes && tcgetpgrp(fd) == getpgrp()) {
        (void)tcsetattr(fd, TCSANOW, &self->modes);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* --- starting and ending --- */

/* _exit avoids the libraries' destructors, which must not run beside the watching thread. */
static _Noreturn void finish(struct supervisor *self, int status) {
    run_files_free(self->files);
    run_cleaner_stop(&self->cleaner);
    group_sentinel_stop(&self->sentinel);
    if (WIFSIGNALED(status)) {
        suffer(WTERMSIG(status));
        _exit(SIGNAL_STATUS + WTERMSIG(status));
    }
    _exit(WEXITSTATUS(status));
}

static _Noreturn void fail(struct supervisor *self, int exit_status, const struct err *err) {
    print(stderr, "redoubt: %s\n", err->message);
    finish(self, W_EXITCODE(exit_status, 0));
}

static void start_program(struct supervisor *self) {
    struct err err;
    const int failure = run_program_spawn(self->program, &self->values, !self->has_terminal,
                                          self->cleaner.victim, &self->pid, &err);

    if (failure != 0) {
        fail(self, failure, &err);
    }
    self->started_ms = now_ms();
    self->needs_restart = self->needs_signal = false;
}

/* --- signals --- */

static bool is_job_stop(int number) {
    return number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

/* __WNOTHREAD leaves a credential_process to the thread that waits for it. Orphans go to the main
 * thread. */
static void reap(struct supervisor *self) {
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED | __WNOTHREAD)) > 0) {
        if (WIFSTOPPED(status)) {
            /* The shell sees only this process, and takes the terminal back when it stops. */
            if (pid == self->pid && is_job_stop(WSTOPSIG(status))) {
                suffer(WSTOPSIG(status));
            }
        } else if (pid == self->pid) {
            self->pid = 0;
            self->status = status;
            /* The id of a process may be reused at once, unlike that of a group with members. */
            if (self->has_terminal) {
                atomic_store(self->cleaner.victim, 0);
            }
        } else if (pid == self->cleaner.pid) {
            self->cleaner.pid = 0;
        } else if (pid == self->sentinel.pid) {
            self->sentinel.pid = 0;
        }
    }
}

/* A terminal signals its whole foreground group, but reports a hangup only to the session leader.
 */
static bool has_reached_program(const struct supervisor *self,
                                const struct signalfd_siginfo *info) {
    const int number = (int)info->ssi_signo;

    return info->ssi_code == SI_KERNEL && getpgid(self->pid) == getpgrp() &&
           (number == SIGINT || number == SIGQUIT || number == SIGWINCH || is_job_stop(number) ||
            (number == SIGHUP && getsid(0) != getpid()));
}

/* Many programs survive SIGINT or SIGQUIT, so these signals postpone restarts only for a while. */
static void note_wish_to_end(struct supervisor *self, int number) {
    if (number == SIGTERM || number == SIGINT || number == SIGQUIT ||
        (number == SIGHUP && self->has_terminal)) {
        self->restart.is_cancelled = self->restart.is_running;
        self->no_restart_until_ms = number == SIGTERM || self->no_restart_until_ms == UINT64_MAX
                                        ? UINT64_MAX
                                        : now_ms() + self->watch->stop_ms;
    }
}

static void handle_signals(struct supervisor *self) {
    struct signalfd_siginfo info;

    while (read(self->signal_fd, &info, sizeof(info)) == sizeof(info)) {
        const int number = (int)info.ssi_signo;
        const pid_t sender = (pid_t)info.ssi_pid;

        /* A program that signals its parent or its group does not expect the signal back. */
        if (number == SIGCHLD || sender == getpid() || (self->pid != 0 && sender == self->pid)) {
            continue;
        }
        note_wish_to_end(self, number);
        const bool is_for_group = group_sentinel_has_received(&self->sentinel, number);

        /* The program may have left its group. */
        if (self->pid != 0 && !has_reached_program(self, &info)) {
            (void)kill(is_for_group && getpgid(self->pid) == self->pid ? -self->pid : self->pid,
                       number);
        }
    }
    reap(self);
}

/* --- changes --- */

static void apply_news(struct supervisor *self) {
    const bool has_new_variables = !run_values_same_variables(&self->values, &self->news);
    struct err err;

    if (run_files_write(self->files, &self->news, &self->values, &err) != OK) {
        if (!self->has_write_failed) {
            print(stderr, "redoubt: %s. The program keeps its values until a retry succeeds.\n",
                  err.message);
        }
        self->has_write_failed = true;
        wake_at(self, now_ms() + REWRITE_MS);
        return;
    }
    for (size_t i = 0; i < self->plan->n_paths; i++) {
        if (!run_values_same_file(&self->values, &self->news, i)) {
            print(stderr, "redoubt: %s has a new value.\n", self->plan->paths[i]);
            self->needs_restart = self->needs_restart || self->watch->signal == RUN_RESTART;
            self->needs_signal = self->watch->signal > 0;
        }
    }
    self->needs_restart = self->needs_restart || has_new_variables;
    run_values_fini(&self->values);
    self->values = self->news;
    self->news = (struct run_values){.variables = NULL};
    self->has_news = self->has_write_failed = false;
    self->news_earliest_ms = 0;
}

static void begin_restart(struct supervisor *self) {
    print(stderr, "redoubt: restarting %s, because a secret has changed.\n",
          self->program->arguments[0]);
    self->restart = (struct restart){.is_running = true,
                                     .began_ms = now_ms(),
                                     .children = {.group = self->has_terminal ? 0 : self->pid}};
    process_tree_update(&self->restart.children, self->pid);
    (void)kill(self->pid, SIGTERM);
    (void)kill(self->pid, SIGCONT);
    wake_at(self, now_ms() + SCAN_MS);
}

/* The program gets the chance to stop its children in order. Those that it leaves get SIGTERM. */
static void continue_restart(struct supervisor *self) {
    struct restart *restart = &self->restart;
    const uint64_t kill_ms = restart->began_ms + self->watch->stop_ms;

    process_tree_update(&restart->children, self->pid);
    if (self->pid == 0 && (restart->children.n_members == 0 ||
                           (restart->has_killed && now_ms() >= kill_ms + KILLED_MS))) {
        process_tree_fini(&restart->children);
        restart->is_running = false;
        recover_terminal(self);
        if (!restart->is_cancelled) {
            start_program(self);
        }
        return;
    }
    if (self->pid == 0 && !restart->has_told_children) {
        process_tree_signal(&restart->children, SIGTERM);
        restart->has_told_children = true;
    }
    if (is_due(self, kill_ms)) {
        if (!restart->has_killed) {
            print(stderr, "redoubt: killing %s, which has not ended within --stop-timeout.\n",
                  self->program->arguments[0]);
        }
        if (self->pid != 0) {
            (void)kill(self->pid, SIGKILL);
        }
        process_tree_signal(&restart->children, SIGKILL);
        restart->has_killed = true;
    }
    wake_at(self, now_ms() + SCAN_MS + (now_ms() - restart->began_ms) / 32);
}

static bool are_same(const struct supervisor *self, const struct run_values *a,
                     const struct run_values *b) {
    bool is_same = run_values_same_variables(a, b);

    for (size_t i = 0; is_same && i < self->plan->n_paths; i++) {
        is_same = run_values_same_file(a, b, i);
    }
    return is_same;
}

/* Only a value that differs begins or prolongs the wait. */
static void take_news(struct supervisor *self) {
    AUTO(run_values_fini) struct run_values taken = {.variables = NULL};
    uint64_t next_ms;

    if (run_source_take(self->source, &taken, &next_ms) &&
        !are_same(self, &taken, self->has_news ? &self->news : &self->values)) {
        run_values_fini(&self->news);
        self->news = taken;
        taken = (struct run_values){.variables = NULL};
        self->has_news = true;
        self->news_due_ms = change_delay_due(&self->watch->delay, self->plan->n_ids, now_ms(),
                                             &self->news_earliest_ms);
    }
    wake_at(self, next_ms);
}

static void follow_changes(struct supervisor *self) {
    take_news(self);
    if (self->has_news && is_due(self, self->news_due_ms)) {
        apply_news(self);
    }
    if (self->restart.is_running) {
        continue_restart(self);
    } else if (self->needs_restart) {
        if (is_due(self, self->no_restart_until_ms)) {
            begin_restart(self);
        }
    } else if (self->needs_signal && is_due(self, self->started_ms + HANDLER_MS)) {
        (void)kill(self->pid, self->watch->signal);
        self->needs_signal = false;
    }
}

/* --- the whole run --- */

static enum errc catch_signals(struct supervisor *self, struct err *err) {
    sigset_t all;

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    self->signal_fd = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    return self->signal_fd >= 0
               ? OK
               : err_set(err, ERR_IO, "cannot receive signals: %s", strerror(errno));
}

static enum errc prepare(struct supervisor *self, const struct app_options *client,
                         struct err *err) {
    if (!self->has_terminal) {
        group_sentinel_start(&self->sentinel); /* first, so that it has none of our descriptors */
    }
    enum errc code = run_files_new(self->plan, &self->program->files, &self->files, err);

    code = code == OK ? run_cleaner_start(self->files, &self->cleaner, err) : code;
    code = code == OK ? run_source_new(self->plan, client, &self->source, err) : code;
    code = code == OK ? run_source_read(self->source, &self->values, err) : code;
    code = code == OK ? catch_signals(self, err) : code;
    code = code == OK ? run_files_write(self->files, &self->values, NULL, err) : code;
    return code == OK && self->watch->is_on ? run_source_follow(self->source, &self->source_fd, err)
                                            : code;
}

static void wait_for_event(struct supervisor *self) {
    struct pollfd fds[] = {{.fd = self->signal_fd, .events = POLLIN},
                           {.fd = self->source_fd, .events = POLLIN}};
    const uint64_t at_ms = now_ms(), left_ms = self->wake_ms > at_ms ? self->wake_ms - at_ms : 0;

    (void)poll(fds, ARRAY_LEN(fds), left_ms > INT_MAX ? -1 : (int)left_ms);
    self->wake_ms = UINT64_MAX;
}

static bool is_over(const struct supervisor *self) {
    return self->pid == 0 && !self->restart.is_running;
}

void run_supervise(const struct run_plan *plan, const struct run_program *program,
                   const struct app_options *client, const struct run_watch_options *watch) {
    struct supervisor self = {.plan = plan, .program = program, .watch = watch, .source_fd = -1};
    struct err err;

    note_terminal(&self);
    if (prepare(&self, client, &err) != OK) {
        fail(&self, RUN_EXIT_FAILED, &err);
    }
    start_program(&self);
    if (!watch->is_on) {
        run_source_free(self.source);
        run_values_fini(&self.values);
    }
    while (!is_over(&self)) {
        wait_for_event(&self);
        handle_signals(&self);
        if (watch->is_on && !is_over(&self)) {
            follow_changes(&self);
        }
    }
    finish(&self, self.status);
}

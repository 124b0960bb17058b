/* The processes of `redoubt dev`: started, started again when they end by themselves, left alone
 * when they were failed on purpose, and stopped at the end. */
#include "server/dev/dev_internal.h"

#include "base/print.h"
#include "base/self.h"
#include "server/dev/test/test_mode.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    STOP_POLL_MS = 2,
    DEV_RESTART_MS_MAX = 30000,
    DEV_STEADY_MS = 10000, /* a process that lived so long starts again with the first delay */
};

/* Between fork and exec: nothing that may wait for another thread's lock. */
static _Noreturn void become(char *const arguments[], const int *fds, size_t n, pid_t parent) {
    static const char failed[] = "redoubt: cannot start a server\n";
    const int first = STDERR_FILENO + 1;
    int copies[DEV_SPAWN_FDS_MAX];
    sigset_t none;

    /* Where dev is killed, its nodes go with it, also one that is paused: that takes no SIGTERM. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) {
        _exit(EXIT_FAILURE);
    }
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    /* The copies keep a descriptor from being overwritten before it has moved. */
    for (size_t i = 0; i < n; i++) {
        copies[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, first + (int)n);
    }
    for (size_t i = 0; i < n; i++) {
        (void)dup2(copies[i], first + (int)i);
    }
    (void)execv(self_running_program(), arguments);
    (void)!write(STDERR_FILENO, failed, sizeof(failed) - 1);
    _exit(EXIT_FAILURE);
}

pid_t dev_spawn(char *const arguments[], const int *fds, size_t n) {
    const pid_t parent = getpid();
    pid_t pid;

    CHECK(n <= DEV_SPAWN_FDS_MAX);
    pid = fork();
    if (pid == 0) {
        become(arguments, fds, n, parent);
    }
    return pid;
}

static pid_t start_server(const struct dev_node *node) {
    char config[DEV_PATH];
    char *const arguments[] = {(char[]){"redoubt"}, (char[]){"server"}, (char[]){"--config"},
                               config, NULL};

    dev_path(config, node->folder, "redoubt.conf");
    return dev_spawn(arguments, NULL, 0);
}

void dev_start_node(const struct dev *dev, struct dev_node *node) {
    struct err err;
    const pid_t pid = dev->test != NULL ? launcher_start(dev, node, &err) : start_server(node);

    if (pid < 0) {
        print(stderr, "redoubt: cannot start %s: %s\n", node->name,
              dev->test != NULL ? err.message : strerror(errno));
    }
    dev_links_forget(node);
    node->fault = DEV_NO_FAULT;
    node->is_listening = node->is_serving = false;
    node->started_ms = dev_now_ms();
    if (pid < 0) {
        node->restart_ms = node->started_ms + node->delay_ms;
        return;
    }
    node->pid = pid;
}

/* A start or a reset with --test fails if a node exits. */
static bool restarts_nodes(const struct dev *dev) {
    return dev->test == NULL || dev->is_ready;
}

static void note_exit(const struct dev *dev, struct dev_node *node, int status) {
    char restart[48] = "";

    node->pid = 0;
    node->is_serving = false;
    if (node->fault == DEV_KILLED) {
        return;
    }
    node->fault = DEV_NO_FAULT;
    if (dev_now_ms() - node->started_ms >= DEV_STEADY_MS) {
        node->delay_ms = DEV_RESTART_MS;
    }
    node->restart_ms = dev_now_ms() + node->delay_ms;
    if (restarts_nodes(dev)) {
        (void)snprintf(restart, sizeof(restart), ", and restarts in %u ms", node->delay_ms);
    }
    print(stderr, "redoubt: %s ended (%s %d)%s\n", node->name,
          WIFSIGNALED(status) ? "signal" : "status",
          WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), restart);
    node->delay_ms =
        node->delay_ms * 2 > DEV_RESTART_MS_MAX ? DEV_RESTART_MS_MAX : node->delay_ms * 2;
}

/* All children that have ended. Process 1 of a container also gets those of processes that are
 * gone, and nobody else would take them. */
static void reap(struct dev *dev) {
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        for (size_t i = 0; i < dev->n_all; i++) {
            if (dev->all[i].pid == pid) {
                note_exit(dev, &dev->all[i], status);
            }
        }
        if (dev->test != NULL) {
            launcher_note_exit(dev, pid);
        }
    }
}

void dev_supervise(struct dev *dev) {
    reap(dev);
    for (size_t i = 0; restarts_nodes(dev) && i < dev->n_all; i++) {
        struct dev_node *node = &dev->all[i];
        if (node->pid == 0 && node->fault == DEV_NO_FAULT && dev_now_ms() >= node->restart_ms) {
            dev_start_node(dev, node);
        }
    }
}

static void send_all(const struct dev *dev, int signal_number) {
    for (size_t i = 0; i < dev->n_all; i++) {
        if (dev->all[i].pid != 0) {
            (void)kill(dev->all[i].pid, signal_number);
        }
    }
}

void dev_kill_all(struct dev *dev) {
    send_all(dev, SIGSTOP); /* otherwise the last nodes would log that the first ones are gone */
    send_all(dev, SIGKILL);
    for (size_t i = 0; i < dev->n_all; i++) {
        struct dev_node *node = &dev->all[i];
        while (node->pid != 0 && waitpid(node->pid, NULL, 0) < 0 && errno == EINTR) {
        }
        node->pid = 0;
        node->fault = DEV_KILLED;
        node->is_serving = false;
    }
}

/* Returns how many run. One that is paused is woken to see the signal. */
static size_t signal_all(struct dev *dev, int signal_number) {
    size_t running = 0;

    reap(dev);
    for (size_t i = 0; i < dev->n_all; i++) {
        const struct dev_node *node = &dev->all[i];
        if (node->pid != 0 && signal_number != 0) {
            (void)kill(node->pid, signal_number);
            (void)kill(node->pid, SIGCONT);
        }
        running += node->pid != 0 ? 1 : 0;
    }
    return running;
}

void dev_stop_all(struct dev *dev) {
    const struct timespec tick = {.tv_nsec = STOP_POLL_MS * 1000000L};
    uint64_t deadline = dev_now_ms() + DEV_STOP_MS;

    for (size_t i = 0; i < dev->n_all; i++) {
        dev->all[i].fault = DEV_KILLED; /* on purpose: none starts again */
    }
    (void)signal_all(dev, SIGTERM);
    while (signal_all(dev, dev_now_ms() > deadline ? SIGKILL : 0) > 0) {
        (void)nanosleep(&tick, NULL);
    }
}

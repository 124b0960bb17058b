/* The program `simulate`. It creates the namespaces and the shared state, starts the network and
 * the command, and passes the turn on whenever a process exits. */
#include "scheduler.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    STUCK_MS = 120 * 1000, /* no turn may take this much real time */
    EXIT_USAGE = 2,
    EXIT_SKIPPED = 77, /* SKIP_RETURN_CODE in tests/suite.cmake */
    EXIT_SIGNAL = 128,
};

static void must(bool has_succeeded, const char *action) {
    if (!has_succeeded) {
        (void)fprintf(stderr, "simulate: cannot %s: %s\n", action, strerror(errno));
        _exit(EXIT_FAILURE);
    }
}

static int exit_code(int status) {
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNAL + WTERMSIG(status);
}

/* ---- a machine of our own ---- */

static bool write_file(const char *path, const char *text) {
    const int fd = open(path, O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, text, strlen(text)) >= 0 && close(fd) == 0;
}

/* The namespaces give every run the same pids, ports and paths, and keep it off the real network.
 */
static bool enter_namespaces(void) {
    const int kinds = CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWNS;
    char users[32], groups[32];

    (void)snprintf(users, sizeof(users), "%u %u 1", getuid(), getuid());
    (void)snprintf(groups, sizeof(groups), "%u %u 1", getgid(), getgid());
    return unshare(kinds) == 0 ||
           (unshare(kinds | CLONE_NEWUSER) == 0 && write_file("/proc/self/setgroups", "deny") &&
            write_file("/proc/self/uid_map", users) && write_file("/proc/self/gid_map", groups));
}

/* The turn passes fastest on one processor. Linux cannot move two simulations apart that have
 * chosen the same one, so each simulation claims its processor with a socket that it keeps open. If
 * all processors are claimed, the simulation stays on the current one. Call this function before
 * enter_namespaces(), because the socket's name belongs to the network namespace. */
static void choose_processor(void) {
    const int claim = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int chosen = sched_getcpu();
    cpu_set_t set;

    must(sched_getaffinity(0, sizeof(set), &set) == 0, "list the processors");
    for (int processor = 0; processor < CPU_SETSIZE; processor++) {
        struct sockaddr_un name = {.sun_family = AF_UNIX};
        (void)snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "simulate-%d", processor);
        if (CPU_ISSET(processor, &set) && bind(claim, (void *)&name, sizeof(name)) == 0) {
            chosen = processor;
            break;
        }
    }
    CPU_ZERO(&set);
    CPU_SET(chosen, &set);
    (void)sched_setaffinity(0, sizeof(set), &set);
}

static void prepare_machine(void) {
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
             mount("proc", "/proc", "proc", 0, NULL) == 0 &&
             mount("tmpfs", "/dev/shm", "tmpfs", 0, "size=8g") == 0,
         "mount /proc and /dev/shm");
    must(ioctl(fd, SIOCSIFFLAGS, &loopback) == 0, "start the loopback interface");
    must(personality(ADDR_NO_RANDOMIZE) >= 0, "turn off the randomization of addresses");

    /* The turn passes fastest if the next thread does not preempt the former. Linux schedules a
     * session as one unit, so other programs cannot delay every single turn. */
    (void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){.sched_priority = 0});
    (void)setsid();

    /* A simulation never waits. With a session's full weight it would starve the tests that run on
     * real time beside it, because those share one session. */
    (void)write_file("/proc/self/autogroup", "8");
}

static void create_simulation(uint64_t seed) {
    must(dup2(memfd_create("simulation", MFD_CLOEXEC), SHARED_FD) >= 0 &&
             ftruncate(SHARED_FD, sizeof(*sim)) == 0 &&
             dup2(epoll_create1(EPOLL_CLOEXEC), EVENTS_FD) >= 0,
         "create the shared state");
    scheduler_attach();
    sim->now = 1000 * SEC; /* some code takes a time near 0 for "never" */
    sim->random = seed;
    sim->running = THREADS_MAX - 1;
    for (unsigned host = 1; host < HOSTS_MAX; host++) {
        sim->hosts[host].sync_time = 500 * US;
    }
}

/* ---- processes ---- */

/* Returns a file in the launcher's own folder. The result is valid until the next call. */
static char *find_beside(const char *name) {
    static char path[PATH_MAX];
    char program[PATH_MAX] = "";

    must(readlink("/proc/self/exe", program, sizeof(program) - 1) > 0, "find the launcher");
    (void)snprintf(path, sizeof(path), "%s/%s", dirname(program), name);
    return path;
}

static pid_t start(char *const *command) {
    struct thread *thread = process_add(0);
    const pid_t pid = fork();
    sigset_t none;

    must(pid >= 0, "fork");
    if (pid == 0) {
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        turn_await(thread);
        (void)execvp(command[0], command);
        must(false, "start the command");
    }
    sim->processes[thread->process].pid = pid;
    return pid;
}

/* Entry i of `exits` becomes readable when process i has exited. */
static void watch_new_processes(struct pollfd *exits) {
    for (unsigned i = 0; i < PROCESSES_MAX; i++) {
        if (exits[i].fd < 0 && sim->processes[i].pid != 0) {
            exits[i].fd = (int)syscall(SYS_pidfd_open, sim->processes[i].pid, 0);
            must(exits[i].fd >= 0, "watch a process");
        }
    }
}

static _Noreturn void report_stuck_thread(void) {
    (void)fprintf(stderr,
                  "simulate: process %d has kept the turn for %d seconds. It loops, or waits in a "
                  "call that the simulator does not know.\n",
                  sim->processes[sim->threads[sim->running].process].pid, STUCK_MS / 1000);
    _exit(EXIT_FAILURE);
}

/* Returns the command's exit code. `news` is readable after each fork of a simulated process. */
static int supervise(pid_t command, pid_t network, int news) {
    struct pollfd fds[PROCESSES_MAX + 1];
    struct signalfd_siginfo ignored;

    for (unsigned i = 0; i <= PROCESSES_MAX; i++) {
        fds[i] = (struct pollfd){.fd = i < PROCESSES_MAX ? -1 : news, .events = POLLIN};
    }
    for (;;) {
        const uint64_t turns = sim->turns;
        int status = 0;
        watch_new_processes(fds);
        if (poll(fds, PROCESSES_MAX + 1, STUCK_MS) == 0 && sim->turns == turns) {
            report_stuck_thread();
        }
        (void)!read(news, &ignored, sizeof(ignored));
        for (unsigned i = 0; i < PROCESSES_MAX; i++) {
            const pid_t pid = sim->processes[i].pid;
            if (fds[i].revents == 0) {
                continue;
            }
            (void)waitpid(pid, &status, WNOHANG); /* this reaps only our children and orphans */
            if (pid == command) {
                return exit_code(status);
            }
            if (pid == network || sim->threads[sim->running].process != i) {
                die("process %d has exited unexpectedly", pid);
            }
            (void)close(fds[i].fd);
            fds[i].fd = -1;
            process_remove(&sim->processes[i]);
            sim->running = THREADS_MAX - 1;
            turn_pass();
        }
    }
}

/* This function runs as process 1 of the namespace, so its end kills all simulated processes. */
static int simulate(uint64_t seed, char *const *command) {
    sigset_t forks;
    pid_t network, child;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)sigemptyset(&forks);
    (void)sigaddset(&forks, SIGUSR1);
    (void)sigprocmask(SIG_BLOCK, &forks, NULL);
    prepare_machine();
    create_simulation(seed);
    /* The machine's settings for TLS would change the trace of a seed, so OpenSSL's defaults apply.
     */
    must(setenv("LD_PRELOAD", find_beside("libsimulator.so"), 1) == 0 &&
             setenv("PYTHONHASHSEED", "0", 1) == 0 && setenv("OPENSSL_CONF", "/dev/null", 1) == 0,
         "set the environment");
    network = start((char *[]){find_beside("simulated_network"), NULL});
    child = start(command);
    turn_pass();
    return supervise(child, network, signalfd(-1, &forks, SFD_NONBLOCK | SFD_CLOEXEC));
}

int main(int argc, char **argv) {
    const char *seed = getenv("REDOUBT_SEED");
    int status;
    pid_t child;

    if (argc < 2) {
        (void)fprintf(stderr, "usage: [REDOUBT_SEED=N] simulate COMMAND [ARGUMENT...]\n");
        return EXIT_USAGE;
    }
    choose_processor();
    if (!enter_namespaces()) {
        (void)printf("SKIPPED the simulator cannot create namespaces: %s\n", strerror(errno));
        return EXIT_SKIPPED;
    }
    seed = seed != NULL ? seed : getenv("REDOUBT_FRESH_SEED");
    child = fork();
    must(child >= 0, "fork");
    if (child == 0) {
        _exit(simulate(seed != NULL ? strtoull(seed, NULL, 10) : 0, argv + 1));
    }
    must(waitpid(child, &status, 0) == child, "wait for the simulation");
    return exit_code(status);
}

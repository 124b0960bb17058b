#include "server/app/group_sentinel.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    /* The kernel signals the members of a group in turn, and `timeout` signals us before our group.
     */
    ARRIVAL_NS = 10 * 1000 * 1000,
    ANSWER_MS = 1000,
};

/* Each question is the number of a signal. The answer repeats it if that signal is pending. */
static _Noreturn void answer(int fd) {
    int number;

    (void)prctl(PR_SET_NAME, "group-sentinel");
    while (recv(fd, &number, sizeof(number), 0) == sizeof(number)) {
        sigset_t one;

        (void)sigemptyset(&one);
        (void)sigaddset(&one, number);
        number = sigtimedwait(&one, NULL, &(struct timespec){.tv_nsec = ARRIVAL_NS});
        (void)send(fd, &number, sizeof(number), MSG_NOSIGNAL);
    }
    _exit(0);
}

void group_sentinel_start(struct group_sentinel *ret) {
    sigset_t all, former;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return;
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &former);
    const pid_t pid = fork();

    if (pid == 0) {
        (void)close(ends[0]);
        answer(ends[1]);
    }
    (void)sigprocmask(SIG_SETMASK, &former, NULL);
    (void)close(ends[1]);
    *ret = (struct group_sentinel){.pid = pid > 0 ? pid : 0, .fd = ends[0]};
}

bool group_sentinel_has_received(const struct group_sentinel *sentinel, int number) {
    struct pollfd answered = {.fd = sentinel->fd, .events = POLLIN};
    int received = 0;

    while (sentinel->pid != 0 &&
           recv(sentinel->fd, &received, sizeof(received), MSG_DONTWAIT) > 0) {
        /* This answer came too late for its question. */
    }
    return sentinel->pid != 0 &&
           send(sentinel->fd, &number, sizeof(number), MSG_NOSIGNAL | MSG_DONTWAIT) > 0 &&
           poll(&answered, 1, ANSWER_MS) > 0 &&
           recv(sentinel->fd, &received, sizeof(received), 0) > 0 && received == number;
}

void group_sentinel_stop(struct group_sentinel *sentinel) {
    if (sentinel->pid != 0) {
        (void)kill(sentinel->pid, SIGKILL);
        (void)waitpid(sentinel->pid, NULL, 0);
        sentinel->pid = 0;
    }
}

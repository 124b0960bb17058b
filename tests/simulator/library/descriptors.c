/* Waits for descriptors, timers and disks. The descriptors are real. A thread polls them without a
 * timeout, and gives up its turn until EVENTS_FD reports a change of one of them. */
#include "library.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { FDS_MAX = 1 << 16, PIPE_SIZE = 1 << 20 };

static bool is_watched[FDS_MAX]; /* EVENTS_FD has the descriptor */

/* ---- timers ---- */

/* A timerfd is an eventfd. The thread that has set the timer writes to it while that thread polls.
 */
static _Thread_local struct timer {
    int fd;
    uint64_t due, interval; /* `due` is 0 if the timer is off */
} timer;

EXPORT int timerfd_create(clockid_t clock, int flags) {
    return eventfd(0, flags);
}

EXPORT int timerfd_settime(int fd, int flags, const struct itimerspec *setting,
                           struct itimerspec *ret_former) {
    const uint64_t due = deadline_after(&setting->it_value);
    struct pollfd expired = {.fd = fd, .events = POLLIN};
    eventfd_t ignored;

    if (flags != 0 || ret_former != NULL || (timer.due != 0 && timer.fd != fd)) {
        die("the simulator supports only one relative timer in each thread");
    }
    if (REAL(poll)(&expired, 1, 0) > 0) {
        (void)eventfd_read(fd, &ignored);
    }
    timer = (struct timer){.fd = fd,
                           .due = due > sim->now ? due : 0,
                           .interval = deadline_after(&setting->it_interval) - sim->now};
    return 0;
}

static void fire_timer(void) {
    if (timer.due != 0 && timer.due <= sim->now) {
        timer.due = timer.interval != 0 ? sim->now + timer.interval : 0;
        (void)eventfd_write(timer.fd, 1);
    }
}

/* ---- waiting ---- */

static void watch(int fd) {
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET,
                                .data.u64 = (uint64_t)self->process << 32 | (uint32_t)fd};

    if (fd >= FDS_MAX) {
        die("the simulator supports only %d descriptors", FDS_MAX);
    }
    if (!is_watched[fd] && epoll_ctl(EVENTS_FD, EPOLL_CTL_ADD, fd, &event) != 0) {
        (void)epoll_ctl(EVENTS_FD, EPOLL_CTL_MOD, fd, &event);
    }
    is_watched[fd] = true;
}

/* Waits until one of the descriptors may be ready. Returns false if the deadline has passed. */
static bool wait_for_descriptors(const struct pollfd *fds, nfds_t n, uint64_t deadline) {
    if (deadline <= sim->now) {
        return false;
    }
    for (nfds_t i = 0; i < n; i++) {
        if (fds[i].fd >= 0) {
            watch(fds[i].fd);
            self->readable |= fds[i].events != POLLOUT ? fd_bit(fds[i].fd) : 0;
            self->writable |= fds[i].events & POLLOUT ? fd_bit(fds[i].fd) : 0;
        }
    }
    (void)wait_for(NULL, timer.due != 0 && timer.due < deadline ? timer.due : deadline);
    self->readable = self->writable = 0;
    fire_timer();
    return true;
}

/* A thread that polls in a loop without waiting would keep the turn for ever. */
static uint64_t begin_poll(int timeout_ms) {
    enum { POLLS_IN_A_TURN = 100 };
    static uint64_t turn;
    static unsigned n_polls;

    n_polls = turn == sim->turns ? n_polls + 1 : 0;
    turn = sim->turns;
    if (n_polls == POLLS_IN_A_TURN) {
        sleep_until(sim->now + 100 * US);
    }
    fire_timer();
    return timeout_ms < 0 ? NEVER : sim->now + (uint64_t)timeout_ms * MS;
}

EXPORT int poll(struct pollfd *fds, nfds_t n, int timeout_ms) {
    uint64_t deadline;
    int n_ready;

    if (self == NULL) {
        return REAL(poll)(fds, n, timeout_ms);
    }
    deadline = begin_poll(timeout_ms);
    while ((n_ready = REAL(poll)(fds, n, 0)) == 0 && wait_for_descriptors(fds, n, deadline)) {
    }
    return n_ready;
}

EXPORT int __poll_chk(struct pollfd *fds, nfds_t n, int timeout_ms, size_t size) {
    return poll(fds, n, timeout_ms);
}

EXPORT int epoll_wait(int fd, struct epoll_event *events, int n_max, int timeout_ms) {
    const struct pollfd instance = {.fd = fd, .events = POLLIN};
    const uint64_t deadline = begin_poll(timeout_ms);
    int n_ready;

    while ((n_ready = REAL(epoll_wait)(fd, events, n_max, 0)) == 0 &&
           wait_for_descriptors(&instance, 1, deadline)) {
    }
    return n_ready;
}

EXPORT int epoll_pwait(int fd, struct epoll_event *events, int n_max, int timeout_ms,
                       const sigset_t *blocked) {
    return epoll_wait(fd, events, n_max, timeout_ms);
}

bool await_descriptor(int fd, short events) {
    struct pollfd wanted = {.fd = fd, .events = events};
    struct timeval limit = {.tv_sec = 0};
    socklen_t len = sizeof(limit);
    int timeout_ms;

    if (self == NULL || (fcntl(fd, F_GETFL) & O_NONBLOCK) != 0 || REAL(poll)(&wanted, 1, 0) != 0) {
        return true;
    }
    (void)getsockopt(fd, SOL_SOCKET, events == POLLIN ? SO_RCVTIMEO : SO_SNDTIMEO, &limit, &len);
    timeout_ms = (int)(limit.tv_sec * 1000 + limit.tv_usec / 1000);
    errno = EAGAIN;
    return poll(&wanted, 1, timeout_ms > 0 ? timeout_ms : -1) != 0;
}

/* ---- reading and writing ---- */

EXPORT ssize_t read(int fd, void *bytes, size_t len) {
    return await_descriptor(fd, POLLIN) ? REAL(read)(fd, bytes, len) : -1;
}

EXPORT ssize_t __read_chk(int fd, void *bytes, size_t len, size_t size) {
    return read(fd, bytes, len);
}

/* stdio writes in a way that we cannot replace, and a write to a full pipe would keep the turn for
 * ever. Pipes are therefore large, and no write waits. */
EXPORT int pipe2(int fds[2], int flags) {
    if (REAL(pipe2)(fds, flags) != 0) {
        return -1;
    }
    (void)fcntl(fds[0], F_SETPIPE_SZ, PIPE_SIZE);
    return 0;
}

EXPORT int pipe(int fds[2]) {
    return pipe2(fds, 0);
}

/* ---- closing ---- */

static void forget(unsigned first, unsigned last) {
    if (first < FDS_MAX) {
        memset(&is_watched[first], false, (last < FDS_MAX ? last + 1 : FDS_MAX) - first);
    }
    if (first <= (unsigned)timer.fd && (unsigned)timer.fd <= last) {
        timer.due = 0;
    }
}

void descriptors_after_fork(void) {
    forget(0, FDS_MAX);
}

EXPORT int close(int fd) {
    if (fd == SHARED_FD || fd == EVENTS_FD) {
        return 0;
    }
    forget((unsigned)fd, (unsigned)fd);
    return REAL(close)(fd);
}

EXPORT int close_range(unsigned first, unsigned last, int flags) {
    forget(first, last);
    if (first < SHARED_FD &&
        REAL(close_range)(first, last < SHARED_FD ? last : SHARED_FD - 1, flags) != 0) {
        return -1;
    }
    return last > EVENTS_FD
               ? REAL(close_range)(first > EVENTS_FD ? first : EVENTS_FD + 1, last, flags)
               : 0;
}

EXPORT void closefrom(int first) {
    (void)close_range((unsigned)first, ~0U, 0);
}

/* ---- disks ---- */

/* A sync only takes time: between half of the host's mean and one and a half times that mean. */
EXPORT int fsync(int fd) {
    uint64_t mean;

    while ((mean = own_host()->sync_time) == NEVER) {
        sleep_until(sim->now + 50 * MS);
    }
    sleep_until(sim->now + mean / 2 + random_next(&sim->random) % (mean + 1));
    return 0;
}

EXPORT int fdatasync(int fd) {
    return fsync(fd);
}

EXPORT int sync_file_range(int fd, off64_t offset, off64_t len, unsigned flags) {
    return 0;
}

/* RocksDB reserves room beyond the end of its logs. In /dev/shm that would clear many megabytes, so
 * the call is skipped. On a disk the call is cheap and must be real: a node that finds its
 * emergency space unallocated fills that space with random bytes. */
EXPORT int fallocate64(int fd, int mode, off64_t offset, off64_t len) {
    struct statfs disk;

    if (mode == FALLOC_FL_KEEP_SIZE && fstatfs(fd, &disk) == 0 && disk.f_type == TMPFS_MAGIC) {
        return 0;
    }
    return REAL(fallocate64)(fd, mode, offset, len);
}

EXPORT int fallocate(int fd, int mode, off_t offset, off_t len) {
    return fallocate64(fd, mode, offset, len);
}

/* The state of a simulation. It lies in memory that all simulated processes and the launcher share.
 * Exactly one thread has the turn at any time, and only that thread uses this state. When a process
 * exits, the turn passes to the launcher. */
#ifndef TESTS_SIMULATOR_SHARED_H
#define TESTS_SIMULATOR_SHARED_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define US    UINT64_C(1000)
#define MS    UINT64_C(1000000)
#define SEC   UINT64_C(1000000000)
#define NEVER UINT64_MAX

enum {
    THREADS_MAX = 2048,
    PROCESSES_MAX = 128,
    HOSTS_MAX = 64,
    MARKS_MAX = 128,
    /* Every process inherits these two descriptors, and cannot close them. */
    SHARED_FD = 1000, /* the memory of `struct simulation` */
    EVENTS_FD = 1001, /* an epoll instance with every descriptor for which a thread has waited */
    NETWORK_PORT = 1, /* network.c listens on this port */
};

enum thread_state { THREAD_FREE, THREAD_RUNNABLE, THREAD_WAITING };

struct thread {
    _Atomic uint32_t has_turn; /* the thread sleeps on this futex */
    uint16_t state, process;
    uint64_t deadline;
    const void *key;             /* the object for which the thread waits, such as a mutex */
    uint64_t readable, writable; /* the descriptors for which it waits, as bits of fd_bit() */
};

struct process {
    _Atomic pid_t pid; /* 0 for a free entry */
    pid_t parent;
    int parent_death_signal;
    unsigned host;
    bool is_paused;
    uint64_t pending_signals; /* bit n - 1 stands for signal n */
    uint64_t random;
};

/* The direction from one host to another. */
struct link {
    uint64_t delay;
    bool is_cut;
};

/* A simulated machine. Host 0 runs the test and its clients, and reaches all hosts directly. */
struct host {
    int64_t clock_offset;
    uint64_t sync_time; /* the mean duration of a sync, or NEVER while the disk hangs */
    struct link to[HOSTS_MAX];
};

/* All hosts share one set of port numbers, as the processes of one machine do. */
struct port {
    pid_t listener; /* 0 if that process has exited */
    unsigned host;  /* the host that listened last */
};

/* The first bytes of each connection to network.c. A Unix socket is not writable while a quarter of
 * its buffer is unread. The padding therefore keeps the caller waiting, as a TCP handshake does,
 * until network.c reads it. */
enum { SEND_BUFFER = 200 * 1024 };
struct connection_request {
    uint16_t source_host, port;
    char padding[SEND_BUFFER / 4];
};

/* The passes of a mark of base/marks.def. */
struct mark {
    unsigned count;
    unsigned host; /* the host that passed it last */
};

struct simulation {
    uint64_t now; /* the monotonic clock; all times are in nanoseconds */
    uint64_t random;
    _Atomic uint64_t turns;
    uint64_t fingerprint; /* a hash of which thread had each turn, and at which time */
    _Atomic unsigned running;
    unsigned n_threads; /* all later entries are free */
    uint16_t ephemeral_port;
    struct thread threads[THREADS_MAX];
    struct process processes[PROCESSES_MAX];
    struct host hosts[HOSTS_MAX];
    struct mark marks[MARKS_MAX];
    struct port ports[UINT16_MAX + 1];
};

extern struct simulation *sim;

/* Descriptors share bits, which only wakes a thread needlessly. */
static inline uint64_t fd_bit(int fd) {
    return UINT64_C(1) << (fd % 64);
}

/* SplitMix64, by Steele, Lea and Flood. */
static inline uint64_t random_next(uint64_t *state) {
    uint64_t bits = *state += UINT64_C(0x9e3779b97f4a7c15);

    bits = (bits ^ (bits >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ (bits >> 27)) * UINT64_C(0x94d049bb133111eb);
    return bits ^ (bits >> 31);
}

#endif

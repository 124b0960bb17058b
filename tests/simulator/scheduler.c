#include "scheduler.h"

#include <errno.h>
#include <linux/futex.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "real.h"

enum { EVENTS_AT_ONCE = 256 };

struct simulation *sim;

void scheduler_attach(void) {
    sim = mmap(NULL, sizeof(*sim), PROT_READ | PROT_WRITE, MAP_SHARED, SHARED_FD, 0);
    if (sim == MAP_FAILED) {
        die("this process was not started by the program `simulate`");
    }
}

_Noreturn void die(const char *format, ...) {
    va_list arguments;

    va_start(arguments, format);
    (void)fprintf(stderr, "simulator: %s: ", program_invocation_short_name);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    abort();
}

/* ---- processes ---- */

struct process *process_find(pid_t pid) {
    for (unsigned i = 0; i < PROCESSES_MAX; i++) {
        if (sim->processes[i].pid == pid) {
            return &sim->processes[i];
        }
    }
    return NULL;
}

struct thread *process_add(unsigned host) {
    struct process *process = process_find(0);

    if (process == NULL) {
        die("the simulation has more than %d processes", PROCESSES_MAX);
    }
    *process =
        (struct process){.parent = getpid(), .host = host, .random = random_next(&sim->random)};
    return thread_add((unsigned)(process - sim->processes));
}

void process_signal(struct process *process, int signal) {
    if (signal == SIGSTOP || signal == SIGCONT) {
        process->is_paused = signal == SIGSTOP;
        return;
    }
    process->is_paused &= signal != SIGKILL;
    process->pending_signals |= UINT64_C(1) << (signal - 1);
    for (struct thread *thread = sim->threads; thread < sim->threads + sim->n_threads; thread++) {
        if (thread->state == THREAD_WAITING && &sim->processes[thread->process] == process) {
            thread->state = THREAD_RUNNABLE;
        }
    }
}

void process_remove(struct process *process) {
    const pid_t pid = process->pid;

    for (struct thread *thread = sim->threads; thread < sim->threads + sim->n_threads; thread++) {
        if (&sim->processes[thread->process] == process) {
            thread->state = THREAD_FREE;
        } else if (thread->state == THREAD_WAITING && thread->key == ANY_EXIT) {
            thread->state = THREAD_RUNNABLE;
        }
    }
    for (struct process *child = sim->processes; child < sim->processes + PROCESSES_MAX; child++) {
        if (child->pid != 0 && child->parent == pid && child->parent_death_signal != 0) {
            process_signal(child, child->parent_death_signal);
        }
    }
    for (unsigned port = 0; port <= UINT16_MAX; port++) {
        if (sim->ports[port].listener == pid) {
            sim->ports[port].listener = 0;
        }
    }
    process->pid = 0;
}

/* ---- threads ---- */

struct thread *thread_add(unsigned process) {
    unsigned i = 0;

    while (i < sim->n_threads && sim->threads[i].state != THREAD_FREE) {
        i++;
    }
    if (i == THREADS_MAX) {
        die("the simulation has more than %d threads", THREADS_MAX);
    }
    sim->n_threads += i == sim->n_threads;
    sim->threads[i] = (struct thread){.state = THREAD_RUNNABLE, .process = (uint16_t)process};
    return &sim->threads[i];
}

unsigned threads_wake(unsigned process, const void *key) {
    unsigned n = 0;

    for (struct thread *thread = sim->threads; thread < sim->threads + sim->n_threads; thread++) {
        if (thread->key == key && thread->state == THREAD_WAITING && thread->process == process) {
            thread->state = THREAD_RUNNABLE;
            n++;
        }
    }
    return n;
}

/* ---- turns ---- */

/* The data of an event has the number of a process in its upper half, and a descriptor below. */
static void wake_for_event(const struct epoll_event *event) {
    const uint64_t bit = fd_bit((int)(uint32_t)event->data.u64);
    const uint64_t readable = event->events & ~(uint32_t)EPOLLOUT ? bit : 0;
    const uint64_t writable = event->events & ~(uint32_t)EPOLLIN ? bit : 0;

    for (struct thread *thread = sim->threads; thread < sim->threads + sim->n_threads; thread++) {
        if (thread->process == event->data.u64 >> 32 && thread->state == THREAD_WAITING &&
            ((thread->readable & readable) | (thread->writable & writable)) != 0) {
            thread->state = THREAD_RUNNABLE;
        }
    }
}

/* Returns false if no descriptor has become ready since the last call. */
static bool wake_for_events(void) {
    struct epoll_event events[EVENTS_AT_ONCE];
    const int n = REAL(epoll_wait)(EVENTS_FD, events, EVENTS_AT_ONCE, 0);

    for (int i = 0; i < n; i++) {
        wake_for_event(&events[i]);
    }
    return n > 0;
}

/* Returns a random one of the threads that can run now, or NULL. Also finds the next deadline. */
static struct thread *choose(uint64_t *ret_deadline) {
    struct thread *chosen = NULL;
    unsigned n = 0;

    *ret_deadline = NEVER;
    for (struct thread *thread = sim->threads; thread < sim->threads + sim->n_threads; thread++) {
        const uint64_t due = thread->state == THREAD_RUNNABLE ? 0 : thread->deadline;
        if (due == NEVER || thread->state == THREAD_FREE ||
            sim->processes[thread->process].is_paused) {
            continue;
        }
        if (due > sim->now) {
            *ret_deadline = due < *ret_deadline ? due : *ret_deadline;
        } else if (++n == 1 || random_next(&sim->random) % n == 0) {
            chosen = thread;
        }
    }
    return chosen;
}

void turn_pass(void) {
    const struct thread *former = &sim->threads[sim->running];
    struct thread *next;
    uint64_t deadline;

    while ((next = choose(&deadline)) == NULL) {
        if (wake_for_events()) {
            continue;
        }
        if (deadline == NEVER) {
            die("deadlock: every thread waits without a deadline");
        }
        sim->now = deadline;
    }
    next->state = THREAD_RUNNABLE;
    sim->running = (unsigned)(next - sim->threads);
    sim->turns++;
    sim->fingerprint ^= sim->now + sim->running;
    sim->fingerprint = random_next(&sim->fingerprint);
    next->has_turn = true;
    if (next != former) {
        (void)REAL(syscall)(SYS_futex, &next->has_turn, FUTEX_WAKE, 1);
    }
}

void turn_await(struct thread *thread) {
    while (!atomic_exchange(&thread->has_turn, false)) {
        (void)REAL(syscall)(SYS_futex, &thread->has_turn, FUTEX_WAIT, false, NULL);
    }
}

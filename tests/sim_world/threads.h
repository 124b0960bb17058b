/* Runs the threads of a simulated server (tests/sim_kit/fibers.h) from the queue of events. */
#ifndef TESTS_SIM_WORLD_THREADS_H
#define TESTS_SIM_WORLD_THREADS_H

#include "tests/sim_kit/fibers.h"

struct sim_server;

/* The threads for AWS's service sleep for this part of the time, because a run is short. */
enum { REST_PART = 8 };

struct sim_threads {
    struct fibers jobs, cloud;
    uint64_t turn_us; /* the time of the next turn */
    uint64_t turn_number;
    struct numbered_wait *waits;
};

/* Schedules the first turn. */
void threads_open(struct sim_server *server);
/* Ends every thread_wait. */
void threads_close(struct sim_server *server);

/* Returns the server of the running thread, or NULL if the simulation itself is running. */
struct sim_server *thread_server(void);
/* Waits until thread_wake has this number. Returns false if the process is ending. */
bool thread_wait(uint64_t number);
/* In so many microseconds, if the node still lives then. */
void thread_wake(struct sim_server *server, uint64_t number, uint64_t after_us);
/* EVENT_TICK of a thread. */
void threads_go_on(struct sim_server *server, uint64_t number);

#endif

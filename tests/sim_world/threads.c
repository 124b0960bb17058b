#include "threads.h"

#include "world.h"

enum { WAKE_US = 50 };

struct numbered_wait {
    struct numbered_wait *next;
    uint64_t number;
    struct bell bell;
};

void thread_wake(struct sim_server *server, uint64_t number, uint64_t after_us) {
    const struct sim_node *life = server->node.life;
    struct region *region = server->node.region;

    queue_push(&region->group.queue, (struct event){.time_us = region->world->now_us + after_us,
                                                    .kind = EVENT_TICK,
                                                    .node = life->id,
                                                    .from = life->id,
                                                    .epoch = life->epoch,
                                                    .id = number});
}

static void turn_within(struct sim_server *server, uint64_t after_us) {
    struct sim_world *world = server->node.region->world;
    struct sim_threads *threads = &server->threads;

    if (server->shipper != NULL && world->now_us + after_us < threads->turn_us) {
        threads->turn_us = world->now_us + after_us;
        threads->turn_number = ++world->next_id;
        thread_wake(server, threads->turn_number, after_us);
    }
}

static void on_ring(void *server) {
    turn_within(server, WAKE_US);
}

void threads_open(struct sim_server *server) {
    const struct fibers process = {.on_ring = on_ring, .arg = server};

    server->threads =
        (struct sim_threads){.jobs = process, .cloud = process, .turn_us = UINT64_MAX};
    turn_within(server, WAKE_US);
}

/* Ends the wait that has this number, or all waits if the number is 0. */
static void end_waits(struct sim_server *server, uint64_t number) {
    for (struct numbered_wait **link = &server->threads.waits; *link != NULL;) {
        struct numbered_wait *wait = *link;

        if (number == 0 || wait->number == number) {
            *link = wait->next;
            bell_ring(&wait->bell);
        } else {
            link = &wait->next;
        }
    }
}

void threads_close(struct sim_server *server) {
    end_waits(server, 0);
}

struct sim_server *thread_server(void) {
    return fibers_current() != NULL ? fibers_current()->arg : NULL;
}

bool thread_wait(uint64_t number) {
    struct sim_server *server = thread_server();
    struct numbered_wait wait = {.next = server->threads.waits, .number = number};

    if (server->shipper != NULL) {
        server->threads.waits = &wait;
        (void)bell_wait(&wait.bell, BELL_FOREVER);
    }
    return server->shipper != NULL;
}

void threads_go_on(struct sim_server *server, uint64_t number) {
    struct sim_threads *threads = &server->threads;
    const uint64_t now_us = server->node.region->world->now_us;

    if (number == threads->turn_number) {
        threads->turn_us = UINT64_MAX;
    }
    end_waits(server, number);
    const uint64_t jobs_ms = fibers_run(&threads->jobs, now_us / MS);
    const uint64_t cloud_ms = fibers_run(&threads->cloud, now_us * REST_PART / MS);

    if (jobs_ms != BELL_FOREVER) {
        turn_within(server, jobs_ms * MS);
    }
    if (cloud_ms != BELL_FOREVER) {
        turn_within(server, cloud_ms * MS / REST_PART);
    }
}

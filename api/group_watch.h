/* Follows the changes of this node's failover groups on behalf of the HTTP workers.
 *
 * Each worker has a list of the requests that wait for a majority of a group's members. A change of
 * a group's records wakes only the workers that have such requests. A worker then reads the records
 * once, and checks all of its requests against them. */
#ifndef API_GROUP_WATCH_H
#define API_GROUP_WATCH_H

#include "api/http/http_server.h"
#include "storage/engine/engine.h"
#include "storage/group_quorum.h"

#include <stdbool.h>
#include <sys/queue.h>

struct group_watch;

struct majority_item {
    struct majority_item *next;
    const Redoubt__GroupTicket *ticket; /* borrowed */
    enum group_ack ack;
};

struct majority_wait {
    struct majority_item *items; /* borrowed */
    /* Runs once on the worker's thread, when no item is GROUP_ACK_WAITING or the time is over. */
    void (*done_cb)(struct majority_wait *wait);
    void *arg;

    /* The remaining members belong to the watch. */
    struct worker_waits *owner;
    struct worker_timer *timer;
    LIST_ENTRY(majority_wait) link;
};

/* Borrows `engine`. Returns owned, or NULL if memory runs out. */
struct group_watch *group_watch_new(struct engine *engine);
/* The workers must have stopped. Accepts NULL. */
void group_watch_free(struct group_watch *watch);

/* Reports that a group's record or GroupLog has changed in the store. Any thread may call this
 * function, which does not block. */
void group_watch_notify(struct group_watch *watch);

/* Starts a wait of at most `ms` milliseconds. If it returns OK, the watch borrows `wait` until
 * done_cb, which never runs within this call. Worker's thread only. */
MUSTCHECK enum errc group_watch_wait(struct group_watch *watch, struct worker *worker,
                                     struct majority_wait *wait, unsigned ms);

/* Returns false if no group of this region has `reads_linearizable`. The store is read only after a
 * change of a group, so every read of a secret can afford the call. `watch` may be NULL. Any
 * thread. */
bool group_watch_has_linearizable_reads(struct group_watch *watch);

#endif

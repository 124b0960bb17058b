/* Follows the changes of this node's failover groups on behalf of the HTTP workers.
 *
 * Each worker has a list of the requests that wait for a majority of a group's members. A change of
 * a group's records wakes only the workers that have such requests. A worker then reads the records
 * once, and checks all of its requests against them. */
#ifndef API_GROUP_MONITOR_H
#define API_GROUP_MONITOR_H

#include "api/http/http_server.h"
#include "storage/engine/engine.h"
#include "storage/groups/group_quorum.h"

#include <stdbool.h>
#include <sys/queue.h>

struct currency;
struct group_monitor;

struct majority_item {
    struct majority_item *next;
    const Redoubt__GroupTicket *ticket; /* borrowed */
    enum group_ack ack;
};

struct majority_wait {
    struct majority_item *items; /* borrowed */
    /* Runs once on the worker's thread, when the time is over or no item is GROUP_ACK_WAITING.
     * An item of a group that is cut off stays GROUP_ACK_WAITING, and is not awaited without
     * `outlasts_cut`. */
    void (*done_cb)(struct majority_wait *wait);
    void *arg;
    bool outlasts_cut; /* the wait goes on while a group is cut off */

    /* The remaining members belong to the monitor. */
    struct worker_waits *owner;
    struct worker_timer *timer;
    LIST_ENTRY(majority_wait) link;
};

/* Borrows both arguments. Returns owned, or NULL if memory runs out. */
struct group_monitor *group_monitor_new(struct engine *engine, struct currency *currency);
/* The workers must have stopped. Accepts NULL. */
void group_monitor_free(struct group_monitor *monitor);

/* Reports that a group's record or GroupLog has changed in the store. Any thread may call this
 * function, which does not block. */
void group_monitor_notify(struct group_monitor *monitor);

/* Starts a wait of at most `ms` milliseconds. If it returns OK, the monitor borrows `wait` until
 * done_cb, which never runs within this call. Worker's thread only. */
MUSTCHECK enum errc group_monitor_wait(struct group_monitor *monitor, struct worker *worker,
                                       struct majority_wait *wait, unsigned ms);

/* Returns false if no group of this region has `reads_linearizable`. The store is read only after a
 * change of a group, so every read of a secret can afford the call. `monitor` may be NULL. Any
 * thread. */
bool group_monitor_has_linearizable_reads(struct group_monitor *monitor);

#endif

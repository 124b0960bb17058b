/* Keeps the requests of the change feed that wait, and wakes those that a change concerns.
 *
 * Each HTTP worker has its own watchers. After a write, a worker with watchers reads the recent
 * changes once (storage/recent_changes.h) and looks their names up in a hash table. It resumes
 * woken watchers for a millisecond at a time, and serves its other requests in between.
 *
 * A worker releases its watchers when the node loses contact with its leader or cannot serve,
 * because they would otherwise wait for changes that never arrive. */
#ifndef API_WATCH_HUB_H
#define API_WATCH_HUB_H

#include "api/feed/watch_pass.h"
#include "api/http/http_server.h"

#include <sys/queue.h>

struct service;
struct watch_hub;

/* The members from `lane` on belong to the hub. */
struct watcher {
    struct exchange *exchange;
    uint64_t caller; /* the result of caller_hash() */
    /* Runs once on the worker's thread, and gives the watcher back to its owner. */
    void (*wake_cb)(struct watcher *watcher);
    /* WATCH_IDLE, WATCH_BEHIND or WATCH_UNCONFIRMED. */
    enum watch_outcome awaits;
    /* The pass has read all changes up to `position`, which is the applied index. The hub then
     * advances `position` past the log entries that do not concern the watcher. */
    bool is_current;
    uint64_t position;
    uint64_t group_changes; /* the result of watch_hub_group_changes before the pass */
    bool is_released;       /* set by the hub: the request must be answered now */

    struct watch_lane *lane;
    struct watch_link *links;
    size_t n_links;
    size_t charge; /* its part of the worker's budget for large watchers, in bytes */
    struct worker_timer *timer;
    struct watcher_queue *queue;
    TAILQ_ENTRY(watcher) in_queue;
};

/* Borrows `service`. The caller owns the result, which is NULL if memory runs out. */
struct watch_hub *watch_hub_new(const struct service *service);
/* The workers must have stopped. Accepts NULL. */
void watch_hub_free(struct watch_hub *hub);
/* Sets the number of API connections that a worker can have. Call this before the workers start. */
void watch_hub_set_connections(struct watch_hub *hub, size_t connections);

/* These two functions report that secrets or the records of a group have changed in the store. Any
 * thread may call them, and they do not block. */
void watch_hub_notify(struct watch_hub *hub);
void watch_hub_notify_groups(struct watch_hub *hub);
/* Returns the number of calls of watch_hub_notify_groups so far. */
uint64_t watch_hub_group_changes(const struct watch_hub *hub);

/* Returns true if the exchange's worker can keep another watcher with `n_keys` keys. Other requests
 * keep an eighth of the worker's connections, and half of its memory for request bodies. Other
 * callers keep a ninth of what this caller could otherwise take. */
bool watch_hub_has_room(struct watch_hub *hub, const struct exchange *exchange, uint64_t caller,
                        size_t n_keys);
/* Returns a wait that keeps the node's rate of repeated polls low. */
unsigned watch_hub_suggested_wait_s(const struct watch_hub *hub);

/* Keeps the watcher for at most `ms` milliseconds. Call this on the exchange's worker, in the turn
 * that has read the changes. Borrows `watcher` until wake_cb, which never runs within this call.
 * Returns ERR_NO_MEMORY or OK. */
MUSTCHECK enum errc watch_hub_park(struct watch_hub *hub, struct watcher *watcher,
                                   const struct watch_key *keys, size_t n_keys, unsigned ms);

#endif

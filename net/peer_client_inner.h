/* Declarations that peer_client.c shares with peer_client_faults.c. The functions run on the
 * client's thread. */
#ifndef NET_PEER_CLIENT_INNER_H
#define NET_PEER_CLIENT_INNER_H

#include "net/clone_gate.h"
#include "net/peer_pools.h"
#include "net/peer_transfer.h"
#include "net/peer_watch.h"

#include <pthread.h>

struct peer_client {
    /* Any thread. */
    struct mailbox *box;
    atomic_size_t n_calls; /* admitted and not completed */
    atomic_bool stopping;
    atomic_bool woken;
    atomic_bool has_cancelled;        /* a call among those that run, or that wait in the box */
    atomic_bool has_names;            /* the resolver has news */
    atomic_uint_fast64_t reloaded_ms; /* 0: never */
    atomic_uint_fast64_t turn_ms;     /* the latest time for the next turn; 0 before the first */
    _Atomic(struct peer_identity *) fresh; /* owned; of a reload, not taken yet */
    struct routes routes;
    struct peer_regions *regions; /* owned */
    struct resolver_watcher watcher;
    /* Constant after peer_client_start. */
    struct link_faults *faults; /* borrowed; NULL: there are none */
    struct keyring *keyring;    /* borrowed; may be NULL */
    uint64_t own_node;
    void (*tick)(void *arg, unsigned *ret_wait_ms);
    void *tick_arg;
    bool (*detour)(void *arg, struct peer_call *call); /* NULL: there is none */
    void *detour_arg;
    void (*replaced_cb)(void *arg, uint64_t generation); /* may be NULL */
    void *replaced_arg;
    pthread_t thread;
    bool started, closed;
    /* The client's thread. */
    CURLM *multi;
    struct peer_pools pools;
    struct peer_watch watch;
    struct clone_gate gate;
    struct peer_identity *identity; /* owned */
    unsigned identity_number;       /* it changes with it */
    uint64_t tick_due_ms;
    uint64_t unanswered_ms; /* when the last request left that had no answer in time; 0: none did */
    struct transfer *idle;
    size_t n_idle;
    struct transfer *active[LIMIT_PEER_CALLS];
    size_t n_active;
    size_t n_held;         /* the active transfers that curl does not have */
    unsigned table_number; /* the version of the faults that all transfers have met */
};

/* peer_client.c */
void transfer_go(struct peer_client *client, struct transfer *transfer);
void transfer_keep(struct peer_client *client, struct transfer *transfer, enum transfer_hold hold,
                   uint64_t wait_ms);
struct peer_call *transfer_detach(struct peer_client *client, struct transfer *transfer);
void transfer_finish(struct peer_client *client, struct transfer *transfer, CURLcode result);

/* peer_client_faults.c */
void transfer_depart(struct peer_client *client, struct transfer *transfer);
bool transfer_meets_fault(struct peer_client *client, struct transfer *transfer, CURLcode result);
void transfers_meet_faults(struct peer_client *client);

#endif

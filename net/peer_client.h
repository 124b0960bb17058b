/* The one client for calls to other regions and to nodes of the own one: HTTP over mutual TLS 1.3
 * on its own thread (libcurl multi).
 *
 * Any thread calls; the answer comes back through the call's callback on the client's thread,
 * exactly once, and only passes on. The server must show a certificate of the deployment's
 * authority for "<region>.redoubt"; ours is shown to it. Connections are kept, but not those that
 * were as silent as one on which a call had no answer in time. When a kept
 * connection turns out to be closed, the request is sent a second time, unless `send_once` is set.
 * Everything is bounded: calls, bodies, times. The thread also runs one ticker, the shipper's (see
 * peer_client_set_ticker). */
#ifndef NET_PEER_CLIENT_H
#define NET_PEER_CLIENT_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "base/mailbox.h"
#include "crypto/tls/tls.h"
#include "net/node_proof.h"
#include "net/peer_regions.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* Every node answers this path at once, with 503 if it is not ready (api/serving/vitals.h). */
#define PEER_VITALS_PATH "/v1/vitals"

enum { PEER_CALL_ERROR = 256 };

struct peer_client;
struct link_faults;

struct peer_client_options {
    struct tls_files tls;
    const struct peer *peers; /* of the configuration; copied */
    size_t n_peers;
    const char *own_region;     /* copied; for calls to nodes */
    struct link_faults *faults; /* borrowed; NULL: the network is left as it is */
    struct keyring *keyring;    /* borrowed; NULL: calls to nodes carry no proof */
    uint64_t own_node;
    const atomic_bool *one_connection; /* see struct peer_pools; borrowed; may be NULL */
    /* While this flag is set, a call to a trusted peer or a witness fails, unless its path begins
     * with `clone_check_path`. Both are borrowed, and both may be NULL. */
    const atomic_bool *may_be_clone;
    const char *clone_check_path;
};

struct peer_call {
    struct message message;
    const char *region; /* borrowed until done; not looked at for a call to a node */
    uint64_t node;      /* of our own region (peer_client_set_node); 0: any node of `region` */
    const char *path;   /* e.g. "/v1/replicate"; borrowed until done */
    const char *content_type; /* borrowed until done */
    struct buf body;          /* owned; wiped after sending */
    unsigned timeout_ms;      /* 0: LIMIT_PEER_CALL_MS */
    bool is_forward;          /* a client's request: refused earlier than the node's own calls */
    bool send_once;           /* a client's or administrator's change, which a repeat may spoil */
    /* Selects the region's address to try first, counted from 1 and cyclically. With 0, the call
     * begins with the address that answered last. */
    unsigned address;
    bool may_be_to_witness; /* the call carries nothing that a witness must not see */
    bool is_pinned;         /* only `address` is tried */
    bool is_optional; /* a forward that the client can do without; it never raises a pool's limit */
    bool is_probe;    /* uses connections of its own, so that it never waits behind slow calls */
    void (*done_cb)(struct peer_call *call); /* client's thread; the call is the callee's again */
    void *arg;
    atomic_bool is_cancelled;        /* peer_client_cancel's */
    bool is_answered;                /* by a detour */
    char proof[NODE_PROOF_TEXT + 1]; /* set by peer_client_call; "": the call carries none */
    /* Filled before done_cb. */
    enum errc code; /* OK when any HTTP answer came; ERR_REGION_UNREACHABLE; ERR_BUSY */
    bool is_unsent; /* with a failure: certainly nothing of the request reached the other side */
    int status;     /* HTTP */
    struct buf response;         /* owned, capped at LIMIT_PEER_BODY */
    char error[PEER_CALL_ERROR]; /* for the log, when code is not OK */
};

/* Returns owned. `client` only starts its thread in peer_client_start, so that the ticker can be
 * set between. */
MUSTCHECK enum errc peer_client_new(const struct peer_client_options *options,
                                    struct peer_client **ret, struct err *err);
/* tick(arg) runs on the client's thread at the latest `*ret_wait_ms` after the last run, and soon
 * after peer_client_wake. With NULL in place of the wait it runs for the last time, when all calls
 * are completed: the client must not be used after it. Set before start. */
void peer_client_set_ticker(struct peer_client *client,
                            void (*tick)(void *arg, unsigned *ret_wait_ms), void *arg);
/* Calls to regions that no node of ours answers. take(arg, call) runs on the client's thread: true,
 * and the call is the callee's, who fills in `status`, or `code` and `error`, and gives it back,
 * soon after it is cancelled. Set before start; everything is given back before
 * peer_client_close. */
void peer_client_set_detour(struct peer_client *client,
                            bool (*take)(void *arg, struct peer_call *call), void *arg);
/* A node gets this status if its site was replaced, or if its region has gone on without it. The
 * body has the site's present generation in eight big-endian bytes, or 0 in the second case. */
enum { PEER_STATUS_REPLACED = 410 };
/* The callback runs on the client's thread for each such answer. Set it before the start. */
void peer_client_on_replacement(struct peer_client *client,
                                void (*replaced_cb)(void *arg, uint64_t generation), void *arg);
/* Any thread. */
void peer_client_give_back(struct peer_client *client, struct peer_call *call);
MUSTCHECK enum errc peer_client_start(struct peer_client *client, struct err *err);
/* Cancels what runs (ERR_REGION_UNREACHABLE), stops the thread. Until peer_client_stop other
 * threads may still call and are refused. Takes NULL too. */
void peer_client_close(struct peer_client *client);
/* Closes it, frees. Takes NULL too. */
void peer_client_stop(struct peer_client *client);

/* Takes the call when OK. ERR_BUSY at LIMIT_PEER_CALLS, with `is_forward` at
 * LIMIT_PEER_CALLS_FORWARDED; ERR_INVALID_PARAMETER for an unknown region or node; ERR_UNAVAILABLE
 * when it is closed. Any thread. */
MUSTCHECK enum errc peer_client_call(struct peer_client *client, struct peer_call *call);
/* Returns true if a call with `is_forward` would be refused now. */
bool peer_client_is_overloaded(const struct peer_client *client);
/* Returns by how much the client's thread is late with its next turn. Any thread. */
uint64_t peer_client_stalled_ms(const struct peer_client *client);
/* Ends a call that was taken, soon: ERR_REGION_UNREACHABLE, is_unsent as far as it got, unless its
 * answer is here already. The connection is not used again. Any thread; until the caller has acted
 * on done_cb the call is there. */
void peer_client_cancel(struct peer_client *client, struct peer_call *call);
/* The ticker runs soon, and faults that changed are met. Any thread. */
void peer_client_wake(struct peer_client *client);
/* The regions that it calls, for everybody who has to know who is a peer. Lives as long as the
 * client. */
struct peer_regions *peer_client_regions(struct peer_client *client);
bool peer_client_knows(const struct peer_client *client, const char *region);
/* Nothing is to be shipped there for now; other calls go on. */
bool peer_client_is_paused(const struct peer_client *client, const char *region);

/* Where the peer listener of a node of our own region is ("host:port"); it must show a certificate
 * that names this region and node. NULL forgets it: calls that run go on. Copied; at most
 * LIMIT_PEERS, further ones and what is no address are told in the log. Any thread. */
void peer_client_set_node(struct peer_client *client, uint64_t node, const char *address);
/* Certificate, key and authority are read again, for new connections; kept ones are not used again
 * (but those of the same certificate for the first two seconds, if they are as young). What cannot
 * be read or does not fit together changes nothing, and is told in the log: what was is kept, as at
 * the listeners. Any thread. */
void peer_client_reload(struct peer_client *client, const struct tls_files *files);

struct peer_call *peer_call_new(void);
void peer_call_free(struct peer_call *call);
/* The answer's status, and the sentence that came with it: for a log and a terminal, so
 * printable. */
void peer_call_refusal(const struct peer_call *call, char *out, size_t size);

/* A peer answers a forwarded request with the status 200, and puts the whole HTTP response for the
 * client into the body. Returns true if that inner response begins with `start`. */
static inline bool peer_call_relays(const struct peer_call *call, const char *start) {
    return call->response.len >= strlen(start) &&
           memcmp(call->response.data, start, strlen(start)) == 0;
}

#endif

/* The life of one API request, as a table of steps and one loop; and the listeners that start it.
 *
 *   ROUTE -> AUTHENTICATE -> THROTTLE -> DECODE -> BARRIER -> RUN ------------> REPLY
 *                |                              (1)    \-> PREPARE (2) ----------^
 *                \-> FORWARD -> AWAIT_PEER --------------------------------------^
 *       An administrative operation goes from BARRIER to ADMIT, which authorizes it. It is then
 *       forwarded like a write, or runs here: BARRIER -> TASK -> TASK ... (api/task.h).
 *   (1) BARRIER -> AWAIT_READ -> RUN, unless this node can read without asking
 *       The first read of a secret on a day is noted: RUN -> NOTE_READ -> AWAIT_NOTE, or at a node
 *       that does not lead FORWARD -> AWAIT_PEER, -> REPLY. Where that fails the answer goes out
 *       all the same.
 *       A long search takes turns with the worker's other requests: RUN -> RUN_ON -> RUN_ON ...
 *   (2) PREPARE -> AWAIT_COMMIT -> WORD -> REPLY; after a prerequisite, and where the command
 *       came too late for what it was made from, AWAIT_COMMIT -> PREPARE again.
 *       A refusal is an answer like a read: PREPARE -> AWAIT_READ -> PREPARE again, once.
 *       Somebody who may be new at the identities' home: a pause, and PREPARE again.
 *       A rotation function that has to be there: PREPARE -> AWAIT_PROBE -> PREPARE again.
 *       Not the leader: FIND_LEADER -> ASK_LEADER -> AWAIT_LEADER -> PREPARE, or FORWARD ->
 *       AWAIT_PEER -> REPLY. As long as nothing has happened yet: back to FIND_LEADER, and after
 *       a pause to ASK_LEADER.
 *
 * RUN and PREPARE ask first whether the caller may (api/access/authorize.h), in the view that they
 * work on. Every way to REPLY leads over RECORD -> AWAIT_RECORD: the answer waits until the audit
 * trail has the call.
 *
 * One function answers, once. What a request waits for cannot be cancelled; its client may go away,
 * its deadline may pass: it is answered then, and freed when that comes back (api/waiter.h). */
#ifndef API_REQUEST_H
#define API_REQUEST_H

#include "api/access/policy_cache.h"
#include "api/http/http_server.h"
#include "api/operations/op.h"
#include "api/throttle.h"
#include "audit/trail.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "crypto/sigv4/signing_cache.h"
#include "net/link_faults.h"
#include "net/peer_client.h"
#include "replication/ship_board.h"

#include <stdatomic.h>

struct event_hook;
struct first_reads;
struct functions;
struct backup_manager;
struct console_links;
struct telemetry;
struct watched_reads;

/* What all requests of a node share. Borrowed by every request. A reload of the configuration
 * changes the atomic members; what they pointed to stays valid until the service ends. */
struct service {
    const char *region;
    const char *data; /* the data folder; NULL: no checkpoints are served */
    const struct world *world;
    struct engine *engine;
    struct node *node;
    struct region_clock *clock; /* NULL: the world's is right */
    struct keyring *keyring;
    struct root_key_manager *manager;
    struct credentials *_Atomic credentials;
    const char *identity_home;           /* as the settings say; NULL: identities are not shared */
    struct signing_cache *signing_cache; /* of keys of the directory */
    struct web_providers *web_providers; /* NULL: none is believed */
    struct peer_client *peers;
    _Atomic uint64_t *calls;           /* counts requests, for the shipper; NULL: nobody asks */
    struct ship_board *board;          /* how it goes with other regions */
    struct link_faults *faults;        /* NULL: none may be made */
    const char *dev_socket;            /* of the `redoubt dev` that runs this node; NULL: none */
    struct peer_regions *regions;      /* who is a peer; NULL: nobody */
    struct confirmation *confirmation; /* request_regions.h; NULL: secrets are read at once */
    atomic_bool forward;               /* requests of other regions: forward, or refuse */
    atomic_bool keeps_names;           /* no other region's replica takes a name that is taken */
    bool joins_by_certificate;         /* a node of this region needs no token to join */
    atomic_bool stale_reads;           /* unless the request says otherwise */
    struct trail *trail;               /* the audit trail; NULL: there is none */
    const char *audit_file;            /* where it is kept; NULL: in no file */
    unsigned audit_files;              /* so many, at most */
    const struct quotas *quotas;       /* NULL: the service's own */
    struct throttle *_Atomic throttle; /* NULL: requests come at any rate */
    struct policy_cache *policies;     /* compiled; NULL: none are kept */
    struct first_reads *first_reads;   /* of a day, under way; NULL: each is written */
    struct functions *functions;       /* of rotations; NULL: none can be called */
    struct mailbox *rotations; /* woken when one begins (rotation/runner.h); NULL: none run */
    struct event_hook *rotation_events;        /* told what becomes of them; NULL: nobody is */
    struct backup_manager *backups;            /* of backups; NULL: there is none */
    const struct telemetry *telemetry;         /* what the node tells of itself; NULL: nothing */
    const struct op *const *_Atomic admin_ops; /* NULL while signed administration is off */
    struct watched_reads *watched_reads;       /* by administrators; NULL: each is recorded */
    struct console_links *console_links;       /* NULL: none are made */
    const char *_Atomic administrators;        /* accounts whose principals may: "A, B" */
    const char *_Atomic peer_ca;               /* path of the deployment's authority */
    const char *peer_ca_key; /* of its key: this node may sign certificates; NULL: it may not */
};

/* exchange_handler_fn of the API listener; arg is a struct service. Also answers
 * what api/health.h has, without details. */
void api_handle(struct exchange *exchange, void *service);

/* Starts an unsigned request for an administrative operation. The listener has found the operation
 * by its path, and has decided that the connection may call it. With VIA_NODE, the function takes
 * the request that the other node has passed on; otherwise `forwarded` is NULL. */
void request_start_admin(struct exchange *exchange, const struct service *service,
                         const struct op *op, enum op_via via, struct http_request *forwarded);

#endif

/* The request pipeline. One loop (pipeline/request.c) runs each request through a sequence of
 * steps. request_steps.def lists all steps and transitions. The usual paths are:
 *
 *   every request   ROUTE -> AUTHENTICATE -> THROTTLE -> DECODE -> BARRIER, then one of
 *   a read          [AWAIT_READ ->] RUN
 *   a write         PREPARE -> AWAIT_COMMIT -> WORD (builds the reply)
 *   administration  [AWAIT_READ ->] ADMIT -> BARRIER -> [AWAIT_READ ->] TASK ... (api/task.h)
 *   every outcome   RECORD -> [AWAIT_RECORD ->] REPLY
 *
 * RUN, PREPARE and ADMIT authorize the caller. AWAIT_READ waits until the local state is current,
 * and AWAIT_RECORD until the audit trail has the call. An error goes straight to RECORD. An
 * unsigned administrative request starts at AUTHENTICATE and skips THROTTLE.
 *
 * Forwarding is FORWARD -> AWAIT_PEER. AUTHENTICATE forwards a request that belongs to another
 * region, and ADMIT an operation that runs elsewhere. A follower finds the leader for a write with
 * FIND_LEADER -> ASK_LEADER -> AWAIT_LEADER, and retries only if the write cannot have happened.
 *
 * Failover groups add PLACE after AUTHENTICATE, for a request that is signed for another member,
 * and PREPARE -> FORWARD -> AWAIT_PEER -> AWAIT_COPY for a write in a member that is not the
 * primary (api/routing/request_groups.h). A linearizable read is forwarded from BARRIER in the same
 * way (api/routing/request_current.h). If the group needs a majority, the outcome of RUN, PREPARE,
 * AWAIT_COMMIT or TASK passes CONFIRM -> [AWAIT_BARRIER ->] AWAIT_MAJORITY
 * (api/routing/request_majority.h).
 *
 * A long read continues in RUN_ON, taking turns with the worker's other requests. The first read of
 * a secret on each day stores LastAccessedDate: NOTE_READ -> AWAIT_NOTE, or FORWARD on a follower.
 * The read succeeds even if the date cannot be stored.
 *
 * A request of the change feed can end in RECORD without an answer. It then waits, and later starts
 * again at ROUTE (api/pipeline/request_watch.h).
 *
 * PREPARE runs again:
 *   - after a prerequisite command, or after a command that was prepared from outdated records;
 *   - after the command has waited for other writes to the same records (api/write_turns.h);
 *   - after AWAIT_PROBE has checked that a rotation function can be called;
 *   - after AWAIT_REGION, with the response of another region that takes part in the write;
 *   - after AWAIT_READ, to confirm a refusal against current state;
 *   - after a pause, if a principal may not have arrived from the identities' home region yet;
 *   - after a pause, while the primary of a failover group changes.
 *
 * Waits cannot be cancelled. A request whose deadline passes is answered at once, and is freed when
 * its wait completes (api/waiter.h). */
#ifndef API_REQUEST_H
#define API_REQUEST_H

#include "api/access/policy_cache.h"
#include "api/http/http_server.h"
#include "api/operations/op.h"
#include "api/shared_settings.h"
#include "api/throttle.h"
#include "audit/trail.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "cluster/scheduler/scheduler.h"
#include "crypto/sigv4/signing_cache.h"
#include "net/link_faults.h"
#include "net/peer_client.h"
#include "net/peer_regions.h"
#include "replication/ship_board.h"

#include <stdatomic.h>

struct due_board;
struct endpoint_board;
struct event_hook;
struct first_reads;
struct functions;
struct group_monitor;
struct backup_manager;
struct console_links;
struct currency;
struct recovery;
struct rekey_board;
struct shipper;
struct sign_in_calls;
struct telemetry;
struct used_keys;
struct watch_hub;
struct watched_reads;
struct write_turns;

/* The findings of api/serving/vitals.h. Any thread may read them. */
struct vitals {
    _Atomic uint64_t checked_ms; /* monotonic; 0 while no check runs */
    atomic_bool has_stuck_thread;
    atomic_bool misses_leader;       /* calls to the leader's peer port fail */
    atomic_bool is_refused;          /* the other nodes do not count this one as a member */
    atomic_bool has_wrong_clock;     /* most other nodes disagree with this node's clock */
    _Atomic int64_t clock_offset_ms; /* how far this node's clock is ahead of theirs */
};

/* The state that all requests of a node share. A reload of the configuration replaces the atomic
 * members, but their former values stay valid until the service ends. */
struct service {
    const char *region;
    const char *data; /* the data folder; NULL: no checkpoints are served */
    const struct world *world;
    struct engine *engine;
    struct node *node;
    struct region_clock *clock; /* NULL: use the wall clock of `world` */
    struct keyring *keyring;
    struct root_key_manager *manager;
    struct credentials *_Atomic credentials;
    const char *identity_home;           /* the home region; NULL: identities are not shared */
    bool is_witness;                     /* the node has no API and no identities */
    struct signing_cache *signing_cache; /* caches signing keys of IAM access keys */
    struct web_providers *_Atomic web_providers; /* the trusted OIDC providers, or NULL */
    struct sign_in_calls *_Atomic sign_ins;      /* NULL: no provider has the code flow */
    struct vitals vitals;
    uint64_t generation; /* the site's generation (crypto/tls/tls.h) */
    struct dropped_nodes dropped;
    _Atomic uint64_t own_reasons; /* the reasons of serving.def that the main thread sets */
    struct currency *currency;    /* NULL: the region always counts as current */
    struct peer_client *peers;
    struct shipper *shipper;      /* answers the probes of failover groups */
    struct scheduler *scheduler;  /* runs the background jobs; may be NULL */
    _Atomic uint64_t *calls;      /* counts requests for the shipper; may be NULL */
    struct ship_board *board;     /* the replication status of each peer region */
    struct link_faults *faults;   /* NULL: fault injection is off */
    struct test_controls *test;   /* NULL except in a node of `redoubt dev --test` */
    struct due_board *due_board;  /* see api/due_board.h; NULL unless `test` is set */
    const char *dev_socket;       /* the socket of the parent `redoubt dev`, or NULL */
    struct peer_regions *regions; /* NULL: the region has no peers */
    struct recovery *recovery;    /* may be NULL while `doubts` is 0 */
    _Atomic uint64_t doubts;      /* the reasons of serving.def that concern the region's doubt */
    _Atomic uint64_t starting_until_ms; /* monotonic; the end of the wait for the peers */
    atomic_bool has_key_receivers;      /* see jobs/key_copy_sender.h */
    atomic_bool forward;                /* forward requests that are signed for other regions */
    atomic_bool keeps_names;            /* an incoming replica may not overwrite a local secret */
    bool joins_by_certificate;          /* a node of this region needs no token to join */
    atomic_bool stale_reads;            /* the default if a request has no consistency header */
    struct trail *trail;                /* the audit trail, or NULL */
    const char *audit_file;             /* the path of the audit file, or NULL */
    unsigned audit_files;               /* the maximum number of audit files */
    const struct quotas *quotas;        /* NULL: quotas_default */
    struct throttle *_Atomic throttle;  /* NULL: no rate limits */
    struct policy_cache *policies;      /* caches compiled policies; may be NULL */
    struct first_reads *first_reads;    /* deduplicates LastAccessedDate writes; may be NULL */
    struct write_turns *write_turns;    /* orders conflicting writes; may be NULL */
    struct used_keys *used_keys;        /* collects the uses of access keys; may be NULL */
    struct functions *functions;        /* the rotation functions; NULL: none can be called */
    struct event_hook *rotation_events; /* receives rotation events; may be NULL */
    struct backup_manager *_Atomic backups;    /* may be NULL */
    const struct telemetry *telemetry;         /* may be NULL */
    const struct op *const *_Atomic admin_ops; /* NULL while signed administration is off */
    struct watched_reads *watched_reads;       /* NULL: every signed read is audited */
    struct console_links *console_links;       /* NULL: the node issues no console links */
    const char *_Atomic administrators;        /* the administering accounts, as "A, B" */
    const char *_Atomic peer_ca;               /* the path of the deployment's CA certificate */
    const char *_Atomic tls_names;             /* the API's further names, or NULL */
    const char *_Atomic private_networks;      /* [rotation] private_networks */
    setting_check_fn *check_setting;           /* NULL: the node stores no settings */
    struct settings_board *settings;           /* may be NULL */
    const char
        *_Atomic peer_ca_key; /* the path of the CA's key; NULL: this node signs no certificates */
    struct endpoint_board *endpoint; /* see api/public_endpoint.h; may be NULL */
    struct rekey_board *rekey;       /* see api/rekey_order.h; may be NULL */
    /* This member may be NULL only if no group needs a majority. */
    struct group_monitor *group_monitor;
    struct watch_hub *watch_hub; /* keeps the waiting requests of the change feed */
};

/* Returns true for a peer with which this region shares its identities. Only such a peer may be a
 * member of a failover group, or receive KMS keys. */
static inline bool service_shares_identities(const struct service *service, const char *region) {
    return service->identity_home != NULL && peer_regions_trust(service->regions, region);
}

/* The exchange_handler_fn for API requests. Its argument is a struct service. It also answers the
 * health checks of api/serving/health.h, without details. */
void api_handle(struct exchange *exchange, void *service);

/* Starts an unsigned request for an administrative operation. The listener has found the operation
 * by its path, and has decided that the connection may call it. With VIA_NODE, the function takes
 * the request that the other node has passed on; otherwise `forwarded` is NULL. */
void request_start_admin(struct exchange *exchange, const struct service *service,
                         const struct op *op, enum op_via via, struct http_request *forwarded);

#endif

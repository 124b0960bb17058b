/* What the node's own files share: the Raft thread's state and the turn of its loop.
 *
 * node.c starts, stops and turns; node_proposals.c takes commands to the log, node_tickets.c
 * answers questions, node_snapshot.c shortens the log and makes checkpoints, node_members.c keeps
 * the streams pointed at the membership, node_changes.c changes it, node_status.c publishes the
 * picture that other threads see, node_links.c sends. Raft thread, but for what says otherwise. */
#ifndef CLUSTER_RAFT_NODE_INTERNAL_H
#define CLUSTER_RAFT_NODE_INTERNAL_H

#include "base/limits.h"
#include "cluster/raft/core/core.h"
#include "cluster/raft/log_writer.h"
#include "cluster/raft/node.h"
#include "cluster/raft/transport/transport.h"
#include "net/link_faults.h"
#include "state/fsm.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/engine/log_store.h"
#include "storage/known_nodes.h"

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

/* The proposals that share one log entry, until it is applied or its leader is lost. */
struct pending {
    struct pending *next;
    uint64_t index;
    unsigned count;
    unsigned n_clients;          /* of them with a client who waits */
    bool is_large;               /* a large one that no client waits for */
    struct proposal **proposals; /* by place */
};

/* Sent and not answered, to one follower. */
enum { NODE_INFLIGHT_ENTRIES = LIMIT_LOG_INFLIGHT };

/* Where the operator says that a member is. */
struct node_place {
    uint64_t id;
    char address[LIMIT_ADDRESS + 1];
};

/* Letters in order, with both ends at hand. */
struct message_list {
    struct message *first;
    struct message **last;
};

/* What is known of a member besides the configuration, and of a stranger: a node of the region that
 * dialled this one and is in no configuration known here. A node that joins, or was away while the
 * membership changed, must be able to answer a leader that it does not know yet. */
struct node_peer {
    uint64_t id;
    bool is_stranger;
    char address[LIMIT_ADDRESS + 1]; /* as its last hello told; "" before */
    char heard[LIMIT_ADDRESS + 1];   /* as it has told another member; "" when none said so */
    unsigned attempt;                /* which of a member's addresses is dialled; 0: what it told */
    uint16_t level_min, level_max;   /* 0: not told yet */
    uint64_t caught_up_ms;           /* learner: since when it keeps up; 0: it does not */
    uint64_t run;                    /* of its process; 0: not known */
    struct promises promises;
    uint8_t flags;        /* of its last report: enum frame_flags */
    uint64_t reported_ms; /* 0: never */
};

/* Whether this node's store holds what the node has promised: node_standing.c. */
struct node_standing {
    uint64_t run;            /* random, of this process or its last opening of the store */
    struct promise begun;    /* where the log ended then */
    bool is_new;             /* it was empty: there is nothing to hold */
    atomic_bool is_outdated; /* it does not, or cannot be sure of it */
    uint64_t doubted_ms;     /* since then, or when a twin was last heard of */
    uint64_t led_ms;         /* when a member last told of a leader; 0: never */
    uint64_t told_ms;        /* the last report */
    uint64_t applied;        /* as of the last look, ... */
    uint64_t applied_ms;     /* since when, ... */
    bool is_applied_synced;  /* and whether a loss of power leaves it */
    uint64_t blocked_ms;     /* since then there is no leader although a majority is there, and this
                                node has heard of an entry that it lacks */
};

/* The evidence that this node can serve: node_health.c. */
struct node_health {
    /* Other threads use these three members. */
    struct sync_times disk;
    atomic_uint_fast64_t ticked_ms; /* by the system's monotonic clock; 0 before the first tick */
    atomic_bool is_unfit;           /* node_set_unfit */
    uint64_t probed_ms;
    bool is_sampling;   /* a command for core_needs_sample is on its way */
    uint64_t handovers; /* the value of core_disk_handovers that has been logged */
    uint64_t read_id;   /* the node's own read that waits, or 0 */
    uint64_t read_ms;   /* when that read or the last one began */
    uint64_t commit;    /* the commit index at the last tick */
    uint64_t commit_ms; /* when that index last grew, or no entry waited */
    uint64_t damaged_ms;
};

/* Group commit. Clients whose writes were just answered tend to write again at once, and an entry
 * costs much the same with one command as with fifty: so the next one waits a little for as many as
 * took part in the last, or waited when it was done. */
struct node_linger {
    uv_poll_t poll;
    int fd; /* a timer */
    bool is_on;
    unsigned awaited;      /* commands */
    uint64_t submitted_us; /* the last entry */
};

/* The commands that the leader has rehearsed, and not yet put into its log: node_heartbeats.c. */
struct node_heartbeats {
    struct message_list deferred; /* owned proposals */
    unsigned n;
    size_t bytes;
    uint64_t since_ms;  /* when the list was last empty */
    uint64_t shared_ms; /* when the followers last got all of it */
    bool is_due;        /* the commands need an entry, even if nothing else is proposed */
};

/* The change that runs; NULL in `request`: none. */
struct node_change_state {
    struct node_change *request;
    struct message_list waiting;
    uint64_t deadline_ms;
    bool is_begun;
    uint16_t level; /* RAISE_LEVEL: to this one; 0: not known yet */
};

/* Which levels the releases know that the members run. Of those that never told: nothing. */
struct node_levels {
    uint16_t lowest, highest;
    uint64_t lowest_id;
    uint64_t silent_id; /* one that did not tell, or is not heard now; 0: all are */
};

/* A checkpoint on its way. */
struct node_checkpoint {
    uv_work_t work;
    bool is_running; /* the work is with libuv's pool */
    bool is_wanted;  /* a follower waits for one */
    bool is_removal; /* the work removes old ones */
    enum errc code;
    struct err err;
    struct checkpoint_manifest
        *manifest;          /* owned; of the work, then of the metadata being written */
    struct buf bytes;       /* the manifest, encoded, until the metadata are durable */
    char id[CHECKPOINT_ID]; /* the one on disk; "" none */
    uint64_t made_ms;
};

struct node {
    struct node_options options; /* its strings are the ones below */
    char region[LIMIT_REGION_NAME + 1];
    char data[4096];
    char address[LIMIT_ADDRESS + 1];
    struct node_place places[LIMIT_PEERS];
    size_t n_places;
    unsigned election_ms;
    uint64_t snapshot_entries;
    uint64_t snapshot_bytes;
    unsigned snapshot_trailing;

    /* Shared. */
    struct mailbox *proposals;
    struct mailbox *tickets_box;
    struct mailbox *changes_box;
    atomic_size_t queued_bytes;
    atomic_int n_proposals; /* queued, or not applied yet */
    atomic_bool ready;      /* alone, leading, current: reads need no ticket */
    atomic_bool leader;
    atomic_bool current_leader;
    atomic_uint_fast64_t leader_id; /* 0: none is known */
    atomic_bool stopping;
    atomic_bool must_campaign;
    const struct tls_files *_Atomic reload; /* to be read at the next tick; NULL: nothing */
    atomic_bool disk_full;
    atomic_uint_fast64_t current_ms; /* when the state was last known to be current; 0: never */
    pthread_mutex_t status_lock;
    struct node_status status;

    /* The Raft thread's. */
    pthread_t thread;
    uv_loop_t loop;
    uv_poll_t proposals_poll;
    uv_poll_t tickets_poll;
    uv_poll_t changes_poll;
    uv_poll_t written_poll;
    uv_timer_t wake_timer;
    uv_timer_t tick_timer;
    uv_timer_t lost_timer; /* runs in the next turn, for lost_peer */
    uint64_t lost_peer;
    uv_timer_t late_timer;
    struct late *late; /* owned; messages that are delayed on purpose, the next one first */
    size_t late_bytes;
    struct transport *transport; /* NULL: a group of one that stays alone */
    struct core *core;
    struct fsm *fsm;
    struct log_writer *writer;
    struct pending *pending;
    struct pending **pending_last;
    struct message_list waiting; /* proposals that the core does not take yet, */
    unsigned n_waiting;          /* how many, */
    size_t waiting_bytes;        /* and of what size */
    struct message_list backlog; /* those that no client waits for; not counted above */
    uint64_t backlog_due_us;     /* a large command of it waits so long, where clients write, */
    uint64_t clients_us;         /* as one did then */
    struct node_linger linger;
    struct node_heartbeats heartbeats;
    struct message_list reads; /* tickets */
    struct message_list leaders;
    struct node_change_state change;
    struct node_checkpoint checkpoint;
    struct node_standing standing;
    struct node_health health;
    struct node_peer peers[2 * LIMIT_PEERS];
    size_t n_peers;
    struct removed_nodes removed; /* the former members of this region */
    uint64_t leader_seen_ms;      /* when this node last knew a leader, or started */
    uint64_t peers_looked_ms;
    bool has_to_dial;
    uint64_t places_told_ms;
    bool has_to_tell; /* of places, to a stream that is new */
    uint64_t
        members_digest; /* of the member list that the streams and the peer client were given */
    enum core_role role;
    uint64_t seen_term, seen_leader; /* for the counters */
    uint64_t snapshot_index;
    bool snapshot_runs;
    atomic_uint_fast64_t held_from; /* node_hold_log */
    uint64_t held_bytes;            /* on disk for that alone, as of the last snapshot */
    bool region_proposed;
    bool in_turn;
    bool is_closing;
    uint64_t disk_looked_ms;
    uint64_t disk_free;
    uint64_t transfer_tried_ms;
};

/* node.c */
uint64_t node_now(const struct node *node);
/* Executes the effects of the event before and everything that follows from it. Ends the process
 * when `code` is not OK (docs/reference/libraft.md, 9). */
void node_turn(struct node *node, const char *event, enum errc code);
_Noreturn void node_die(const char *what, enum errc code);

static inline void message_list_init(struct message_list *list) {
    list->first = NULL;
    list->last = &list->first;
}
static inline void message_list_push(struct message_list *list, struct message *message) {
    message->next = NULL;
    *list->last = message;
    list->last = &message->next;
}
static inline struct message *message_list_pop(struct message_list *list) {
    struct message *message = list->first;
    if (message != NULL) {
        list->first = message->next;
        if (list->first == NULL) {
            list->last = &list->first;
        }
    }
    return message;
}

/* node_links.c */
void node_links_open(struct node *node);
void node_links_close(struct node *node);
/* Borrows. It may get lost: there is no stream, or a fault on purpose. */
void node_send(struct node *node, uint64_t to, struct core_bytes message);
/* So may this: where another member is (transport_send_place). */
void node_send_place(struct node *node, uint64_t to, uint64_t member, const char *address);

void node_send_report(struct node *node, uint64_t to, struct frame_report *report);
void node_send_heartbeat(struct node *node, uint64_t to, struct core_bytes command);

/* node_heartbeats.c */
/* Returns true if the command has been deferred. The proposal then has its result. No other
 * proposal may be ahead of it. */
MUSTCHECK bool node_heartbeats_defer(struct node *node, struct proposal *proposal);
void node_heartbeats_drop(struct node *node);
void node_heartbeats_tick(struct node *node);
/* Takes a command that the node `from` has deferred. */
void node_heartbeats_hear(struct node *node, uint64_t from, struct core_bytes command);

/* node_standing.c */
void node_standing_init(struct node *node, const struct log_image *image, bool is_outdated);
void node_standing_hello(struct node *node, const struct transport_hello *hello);
/* What this node remembers of another one's promises. */
void node_standing_recall(struct node *node, uint64_t id, struct promises *ret);
/* A message that the core has taken. */
void node_standing_hear(struct node *node, uint64_t from, struct core_bytes message);
/* The group went on, behind `leader`, without entries that this node has applied. */
void node_standing_parted(struct node *node, uint64_t leader);
void node_standing_report(struct node *node, uint64_t from, const struct frame_report *report);
void node_standing_tick(struct node *node);
/* The group has a leader, and no twin is around. */
bool node_standing_may_rebuild(const struct node *node);
/* Takes no part in Raft until the server has rebuilt or restarted the node. */
void node_standing_leave(struct node *node);

/* node_health.c */
void node_health_tick(struct node *node);
void node_health_note_handover(struct node *node);
void node_health_answered(struct node *node, uint64_t read_id);
bool node_reads_hang(const struct node *node);
bool node_commits_hang(const struct node *node);
bool node_is_unfit(const struct node *node);
/* Returns this node's frame_flags about its health. */
uint8_t node_health_flags(const struct node *node);
/* Corrects a published status by the present time. Any thread. */
void node_health_read(const struct node *node, struct node_status *status);
/* Returns true if the Raft thread has been silent for so long that the other voters have chosen
 * another leader, if they needed one. Any thread. */
bool node_role_is_stale(const struct node *node);

/* node_proposals.c */
void node_proposals_open(struct node *node);
void node_proposals_take(struct node *node); /* from the mailbox */
/* Hands to the core what it takes now. */
void node_proposals_pump(struct node *node);
/* One client's command is all that is on its way or waits. */
bool node_serves_one(const struct node *node);
void node_proposals_result(struct node *node, uint64_t index, unsigned place,
                           Redoubt__Result *result);
/* The leadership is lost: what was appended may or may not be committed by the next leader. */
void node_proposals_lost(struct node *node);
/* Nothing is taken any more. */
void node_proposals_close(struct node *node);
void node_propose_region(struct node *node);

/* node_tickets.c */
void node_tickets_take(struct node *node);
void node_tickets_read(struct node *node, uint64_t read_id);
void node_tickets_check(struct node *node); /* a leader may be known now */
void node_tickets_expire(struct node *node, bool all);

/* node_snapshot.c */
void node_snapshot_check(struct node *node);
void node_snapshot_written(struct node *node);
void node_checkpoint_want(struct node *node);
void node_checkpoint_tick(struct node *node);

/* node_members.c */
void node_members_check(struct node *node); /* the configuration may have changed */
void node_members_hello(struct node *node, const struct transport_hello *hello);
void node_members_place(struct node *node, uint64_t id, const char *address);
void node_members_tick(struct node *node);
/* What the state says about other regions counts from now on (net/peer_regions.h). */
void node_read_peers(struct node *node);
/* Returns true if the messages of this node must be dropped, because the region has removed it. */
bool node_members_ignore(const struct node *node, uint64_t id);
/* NULL when it is no member. */
struct node_peer *node_peer_find(struct node *node, uint64_t id);
bool node_member_find(const struct node *node, uint64_t id, struct core_member *ret);
/* NULL when there is none. */
const struct transport_peer *node_stream_find(const struct transport_peer *streams, size_t n,
                                              uint64_t id);

/* node_changes.c */
void node_changes_take(struct node *node); /* from the mailbox */
/* Begins to hand the leadership over (0: to any); counted. As core_transfer. */
MUSTCHECK enum errc node_transfer(struct node *node, uint64_t target);
struct node_levels node_levels(struct node *node);
void node_changes_check(struct node *node); /* what runs may have come further */
void node_changes_close(struct node *node);

/* node_status.c */
const char *node_role_name(enum core_role role); /* static */
void node_status_publish(struct node *node, bool with_members);
void node_disk_check(struct node *node);
bool node_is_current(const struct node *node);

#endif

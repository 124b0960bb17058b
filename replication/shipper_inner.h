/* What the files of the shipper share: its rows, the batches on their way, and how a batch ends.
 *
 * shipper.c decides what is sent when; shipper_batch.c moves what was sent. All of it on the peer
 * client's thread, but for what stands under the lock. */
#ifndef REPLICATION_SHIPPER_INNER_H
#define REPLICATION_SHIPPER_INNER_H

#include "base/limits.h"
#include "cluster/raft/pace.h"
#include "replication/groups/group_detector.h"
#include "replication/groups/group_driver.h"
#include "replication/held_changes.h"
#include "replication/identities/directory_follower.h"
#include "replication/outgoing.h"
#include "replication/ship_board.h"
#include "replication/shipper.h"
#include "storage/txn.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    SHIP_BUCKETS = 512, /* of the entries in flight of one region: at most 2048 */
    SHIP_DIRTY_NAMES =
        16,              /* regions that became dirty between two ticks; more: all are looked at */
    SHIP_TOLD_MAX = 512, /* entries that became due between two ticks; more: outboxes are scanned */
    SHIP_DUE_MAX = LIMIT_BATCH_ITEMS, /* entries of a region that wait to be sent; the same */
    SHIP_BUSY_MS = 5,                 /* until a full queue is tried again */
};

enum batch_state {
    BATCH_FREE,
    BATCH_SENT,     /* the peer client has `call` */
    BATCH_ANSWERED, /* `call` is back */
    BATCH_JUDGED,   /* every item has a verdict; to be proposed */
    BATCH_PROPOSED, /* the node has `proposal` */
    BATCH_RECORDED, /* `proposal` is back */
};

struct row;

struct batch {
    enum batch_state state;
    struct row *row;
    struct outgoing_list list;
    struct peer_call *call;    /* owned except in BATCH_SENT */
    struct proposal *proposal; /* owned except in BATCH_PROPOSED */
    uint64_t sent_us;          /* by metric_clock_us */
    uint64_t proposed_ms;      /* monotonic */
    size_t bytes;              /* of what was sent */
};

struct lane {
    struct batch sent;    /* crosses the wire */
    struct batch decided; /* what was found unfit for it on the way */
};

struct row {
    struct shipper *shipper;
    char region[LIMIT_REGION_NAME + 1];
    bool is_known; /* a peer has this name */
    bool is_whole; /* as it has answered, it takes no secret in parts */
    struct lane lanes[LIMIT_BATCHES_IN_FLIGHT];
    struct outgoing_item *in_flight[SHIP_BUCKETS];
    struct outbox_key *due; /* owned; entries that are sent without a scan, each once */
    size_t n_due, due_room;
    bool has_change_due; /* not all of them are READs */
    bool was_due;        /* the last batch was made of them */
    struct outgoing_cursor cursor;
    bool is_scanning;
    bool is_dirty; /* scan (again) from the start */
    /* New entries were too many to be told one by one, and only the next scan finds them: neither
       that one nor the one before it is paced. */
    bool hurries_next, hurries;
    struct paced paced; /* the scan's batches, and those that hold READs alone */
    /* Links that failed because nobody knew the region are tried again by the next scan, and by
       this one: after the table of regions has changed, and by a new leader. */
    bool tries_next, tries_again;
    atomic_bool is_busy; /* see shipper_is_busy */
    enum outage outage;
    unsigned backoff_ms;
    uint64_t retry_at_ms; /* monotonic; no batch is sent before */
};

struct shipper {
    struct shipper_options options;
    char region[LIMIT_REGION_NAME + 1];
    struct held_changes *held; /* NULL without options.holds */
    atomic_bool must_resume;   /* set by shipper_resume */
    /* Any thread, under the lock. */
    pthread_mutex_t lock;       /* held for a few instructions */
    struct peer_client *client; /* NULL after the last tick */
    char dirty[SHIP_DIRTY_NAMES][LIMIT_REGION_NAME + 1];
    size_t n_dirty;
    bool all_dirty;
    bool groups_dirty;
    struct due_entry told[SHIP_TOLD_MAX];
    size_t n_told;
    /* The client's thread. */
    struct directory_follower *follower;
    struct group_driver *groups;
    struct group_detector *detector;
    struct mailbox *recorded;              /* proposals that are back */
    struct due_entry taken[SHIP_TOLD_MAX]; /* what was told, while the rows get it */
    struct row *rows[LIMIT_SHIP_ROWS];     /* changed under the lock, for shipper_is_busy */
    size_t n_rows;
    uint64_t bucket_seed;
    uint64_t sweep_at_ms;
    uint64_t calls, calls_ms; /* of clients when they were last counted, and when that was */
    bool has_clients;
    struct pace pace; /* at which each row goes while there are clients */
    unsigned wait_ms; /* of this tick */
    bool was_leader;
    bool tries_again; /* rows that are marked now */
};

/* The tick comes soon. `arg` is the shipper; any thread. */
void ship_wake(void *arg);
/* The tick comes again after `wait_ms` at the latest. */
void ship_wait_at_most(struct shipper *shipper, uint64_t wait_ms);

/* For outgoing_build; `row` is a struct row. An entry that is met while in flight has changed since
 * it was picked, or will be gone: its return tells. */
bool ship_skip_in_flight(void *row, const struct outbox_key *key);
void ship_in_flight_add(struct row *row, struct outgoing_list *list);

/* An entry is due: it goes with the next batches. Where too many wait, or the region is away, the
 * next scan finds it. */
void ship_row_add_due(struct row *row, const struct outbox_key *key);
/* Nothing is sent for now: all that is due is a backlog then, and one scan finds it. */
void ship_row_put_off(struct row *row);

/* The place of the row's region in labels. */
unsigned ship_row_place(const struct row *row);
/* Each change is logged, not each try. */
void ship_row_set_outage(struct row *row, enum outage outage, const char *reason);
/* No batch is sent for a while, longer each time. */
void ship_row_back_off(struct row *row, enum outage outage, const char *reason);
void ship_row_restore(struct row *row);
/* This node leads no more: the outage is another's to find out, so that the row can go. */
void ship_row_resign(struct row *row);

/* Takes the body. On failure the batch is released. */
void ship_batch_send(struct batch *batch, struct buf *body);
/* Move a batch as far as it goes now. Without leadership nothing is recorded: the new leader ships
 * again. */
void ship_batch_advance(struct batch *batch, struct node *node, bool is_leader);
/* The one way a batch ends. `failed`: its verdicts were not recorded, the entries are still due. */
void ship_batch_release(struct batch *batch, bool failed);
/* Proposals that are back go to their batches. */
void ship_take_recorded(struct shipper *shipper);

#endif

/* One batch to another region: built from one picture of the state, and what is to be recorded when
 * its answer has come.
 *
 * Depends on the view, the keys and its arguments alone; no clock, no network, no thread: the
 * shipper and the tests run the same code. Values are opened here and leave in the batch's body
 * only. */
#ifndef REPLICATION_OUTGOING_H
#define REPLICATION_OUTGOING_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "crypto/keyring.h"
#include "state/commands/command.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One outbox entry on its way. */
struct outgoing_item {
    struct outbox_key key;
    uint64_t generation;
    int64_t since_ms;  /* when the oldest change was made that it carries; 0: not known */
    uint64_t revision; /* of the state sent; the day for a READ; 0 for other notices */
    /* Of a notice: what the replica had of its primary, and when it was promoted; 0: not known. */
    uint64_t noted_revision;
    int64_t promoted_ms;
    bool lets_rotate;
    bool is_only_copy;   /* of a delete notice: as in its outbox entry */
    int64_t epoch_ms;    /* of a delete notice: as in its outbox entry */
    uint64_t key_choice; /* of a READ: as in its outbox entry */
    /* Of a secret that goes in parts: the versions whose values the replica lacks after this one.
       Owned; none for what goes whole. */
    char (*lacks)[LIMIT_TOKEN + 1];
    size_t n_lacks;
    /* The peer's verdict, or ours. */
    uint32_t verdict; /* Redoubt__Verdict; 0: none yet */
    uint64_t have_generation;
    uint64_t have_revision;
    uint64_t part_revision; /* 0: what it has is whole */
    int64_t last_accessed_day;
    bool has_last_accessed_day;
    bool is_movable;
    Redoubt__ReplicaKey *replica_key; /* owned; NULL: the replica has the link's key */
    /* For the owner of the batch. */
    struct outgoing_item *next;
    bool again;
    size_t place; /* in outgoing_request.due */
};

struct outgoing_list {
    struct outgoing_item *items; /* owned */
    size_t n;
    int64_t picture_ms;          /* when the view was taken */
    bool takes_parts;            /* with the answer: so does the region */
    Redoubt__Standing *standing; /* owned; with the answer: what the region says of itself */
};

/* Where a scan of a region's outbox stands. All zero: before the first entry. */
struct outgoing_cursor {
    struct outbox_key key; /* the last entry looked at */
    bool is_set;
};

struct outgoing_request {
    const char *region;      /* own */
    const char *to;          /* the peer */
    bool to_is_known;        /* false: upserts get VERDICT_UNKNOWN_REGION, nothing is sent */
    bool tries_again;        /* links that failed because it was not known are due */
    bool takes_parts;        /* what has more than `bytes_soft` may go in parts */
    int64_t now_ms;          /* when the view was taken, by the wall clock */
    const struct view *view; /* all borrowed during the call */
    struct keyring *keyring;
    /* Entries that are on their way already. May be NULL. */
    bool (*skip)(void *arg, const struct outbox_key *key);
    /* Returns true for an entry that a test holds back (held_changes.h). May be NULL. */
    bool (*is_held)(void *arg, const struct outbox_key *key);
    void *arg;
    /* NULL unless `view` shows an earlier state. The incarnation header then comes from this view,
     * and the caller makes sure that earlier notices have been answered. */
    const struct view *present;
    /* Not the scan, but what these entries are now; none of them twice. */
    const struct outbox_key *due;
    size_t n_due;
    size_t items_max;  /* 0: LIMIT_BATCH_ITEMS_SENT */
    size_t bytes_soft; /* 0: LIMIT_BATCH_BYTES */
    size_t bytes_max;  /* 0: LIMIT_PEER_BODY */
};

struct outgoing {
    struct buf body;              /* an encoded WireBatch of `sent`, in order; empty when none */
    struct outgoing_list sent;    /* wait for the peer's verdicts */
    struct outgoing_list decided; /* not sent: the verdict is in the item */
    bool is_exhausted;            /* nothing lies behind the cursor */
    size_t n_due;                 /* so many of the request's were looked at, in order */
    bool tries_later;             /* a failed link waits for a notice that goes first */
};

/* Continue the scan at `cursor` and move it. Entries whose link is gone or another's are passed
 * over: the command that did it cleans up. With entries in `due` the cursor is not looked at. *ret
 * is owned: outgoing_fini. On an error (storage, memory, sealed) cursor and *ret are as before. */
MUSTCHECK enum errc outgoing_build(const struct outgoing_request *request,
                                   struct outgoing_cursor *cursor, struct outgoing *ret,
                                   struct err *err);
void outgoing_fini(struct outgoing *outgoing);
void outgoing_list_fini(struct outgoing_list *list);

/* Returns whether a link's failure is a refusal by AWS's service. Its cause can end without any
 * change in this region, so such links are tried again. */
bool outgoing_is_refusal(uint32_t failure);

/* The kind that is sent: a failed link that is tried again is one that is due. */
Redoubt__OutboxKind outgoing_kind(const struct outgoing_item *item);

/* Put the peer's answer (an encoded WireVerdicts) into the items. ERR_MALFORMED: it is none, not
 * `to`'s, or does not match the items; ERR_LEVEL: the region takes no parts, and was sent some. No
 * verdict is taken then. */
MUSTCHECK enum errc outgoing_take_answer(struct outgoing_list *list, const char *to,
                                         const uint8_t *data, size_t len, struct err *err);

/* The command that records the verdicts of all items. Returns owned
 * (redoubt__outcome_batch__free_unpacked with NULL); NULL without memory. */
Redoubt__OutcomeBatch *outgoing_outcome(const struct outgoing_list *list, const char *to,
                                        int64_t now_ms);

#endif

/* The state of one attempt to write a replica in AWS. replica_writer.c decides whether the replica
 * may be written and when it is done; replica_steps.c makes the calls. One thread; calls block. */
#ifndef TRANSFER_REGION_REPLICA_WRITING_H
#define TRANSFER_REGION_REPLICA_WRITING_H

#include "model/stages.h"
#include "transfer/moved_secret.h"
#include "transfer/region/replica_mark.h"
#include "transfer/region/replica_writer.h"

/* The generation in the temporary mark tag of a standalone copy. No replication link uses it. */
enum { COPY_GENERATION = 0 };

struct writing {
    const struct replica_write *write;
    const Redoubt__WireItem *item;
    struct replica_memo *memo;
    Redoubt__Secret target;               /* a shallow copy with only the labelled versions */
    Redoubt__Version **versions;          /* owned; the target's array of versions */
    char wanted[REPLICA_FINGERPRINT + 1]; /* the target's fingerprint */
    struct moved_secret *there;           /* owned; the secret in AWS, or NULL */
    uint64_t read_ms;                     /* when `there` was requested; monotonic */
    struct replica_mark mark;
    bool is_marked;
    bool was_ours;             /* this attempt has created the secret or seen our mark */
    struct stages labels;      /* the present labels in AWS; borrows from `there` and the item */
    bool has_changed;          /* a change was requested since the last read */
    char key[REPLICA_KEY + 1]; /* the KMS key hash for the mark */
    /* The first operation that AWS refused although it may already have been applied, or NULL. */
    const char *doubted_operation;
    struct err doubted;
    Redoubt__Verdict verdict; /* 0 while the attempt continues */
    struct err *err;
};

uint64_t writing_now_ms(const struct writing *writing);
/* Returns true if the mark tag of the secret in AWS names the item's primary. */
bool writing_is_ours(const struct writing *writing);
/* Returns true if the last read came so soon after our last write that it may be stale. */
bool writing_may_lag(const struct writing *writing);

/* The following functions return only errors that concern the whole service. An error that concerns
 * only this secret is stored in writing->verdict, so that the rest of the batch continues. */

/* Turns the error in writing->err into the verdict. */
MUSTCHECK enum errc writing_refuse(struct writing *writing, const char *operation, enum errc code);
/* Reads the secret. The verdict becomes LATER if the response lacks our own last change. */
MUSTCHECK enum errc writing_look(struct writing *writing);
/* Makes one modifying call, unless writing->verdict is already set. Takes ownership of `in`. */
MUSTCHECK enum errc writing_change(struct writing *writing, const char *operation, json_t *in);
/* Like writing_change, but any refusal sets writing->verdict and so ends the attempt. */
MUSTCHECK enum errc writing_require(struct writing *writing, const char *operation, json_t *in);
/* Writes the mark tag for the item. An empty `fingerprint` means that a change is in progress. */
MUSTCHECK enum errc writing_mark(struct writing *writing, const char *fingerprint);

/* Returns true if one CreateSecret call can write the whole target. */
bool writing_is_single(const struct writing *writing);
/* *ret_is_made is false if the name exists already. */
MUSTCHECK enum errc writing_create(struct writing *writing, bool *ret_is_made);
MUSTCHECK enum errc writing_change_key(struct writing *writing);
MUSTCHECK enum errc writing_protect(struct writing *writing);
MUSTCHECK enum errc writing_put_versions(struct writing *writing);
MUSTCHECK enum errc writing_move_labels(struct writing *writing);
MUSTCHECK enum errc writing_change_description(struct writing *writing);
MUSTCHECK enum errc writing_change_tags(struct writing *writing);

#endif

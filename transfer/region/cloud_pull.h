/* Copies AWS's secrets into local replicas. It uses the same messages and commands as replication
 * from any other region (replication/inbound.h).
 *
 * A secret whose replica matches the listing is not read, so a poll costs calls only for changes. A
 * local primary of the same name is left alone. One thread; calls block. */
#ifndef TRANSFER_REGION_CLOUD_PULL_H
#define TRANSFER_REGION_CLOUD_PULL_H

#include "transfer/moved_secret.h"
#include "transfer/region/cloud_context.h"

enum cloud_pull_outcome {
    PULL_SKIPPED, /* nothing was read: the replica is current, or another secret has the name */
    PULL_READ,    /* the secret was read, and stored unless it must not be replicated */
    PULL_BEHIND,  /* the read was older than the listing; the replica may be partly updated */
    PULL_REFUSED, /* the service refuses to return the secret, or this region rejects it */
};

struct cloud_pull {
    bool rereads;       /* read the secret even if its replica matches the listing */
    bool is_follow_up;  /* the listed secret has only its name, its ARN and its date */
    bool accepts_older; /* accept a read that is older than the replica or the listing */
    /* cloud_pull sets the remaining members. */
    enum cloud_pull_outcome outcome;
    bool is_changed;         /* the replica is new or has changed */
    bool is_missing;         /* the service says that the secret is deleted */
    bool lacks_pending;      /* its pending version has no value */
    char reason[MOVED_NOTE]; /* for BEHIND and REFUSED */
};

/* Pulls a listed secret, and replaces *listed with the fresh read. A replica is changed only if the
 * whole secret could be read, including its policy. Only errors that affect all secrets are
 * returned. */
MUSTCHECK enum errc cloud_pull(const struct cloud_context *context, struct moved_secret **listed,
                               struct cloud_pull *pull, struct err *err);
/* Describes a replica in AWS that has become a standalone secret. */
struct cloud_promotion {
    const char *account;
    const Redoubt__Secret *primary;
    uint64_t generation; /* the generation of its link */
    uint64_t revision;   /* the replica's last revision; 0 if unknown */
    int64_t promoted_ms;
};
MUSTCHECK enum errc cloud_tell_promotion(const struct cloud_context *context,
                                         const struct cloud_promotion *promotion, struct err *err);
/* Removes a local replica. */
MUSTCHECK enum errc cloud_drop(const struct cloud_context *context, const char *account,
                               const Redoubt__Secret *replica, struct err *err);
/* Records that every change made in AWS before `complete_ms` has been applied locally. */
MUSTCHECK enum errc cloud_say_complete(const struct cloud_context *context, int64_t complete_ms,
                                       struct err *err);

#endif

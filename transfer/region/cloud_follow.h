/* Keeps the local replicas of AWS's secrets up to date, although reads can lag or be refused. A
 * secret that cannot be settled at once gets a follow-up, and is read again when that is due.
 *
 * Only errors that affect all secrets are returned. One thread; calls block. */
#ifndef TRANSFER_REGION_CLOUD_FOLLOW_H
#define TRANSFER_REGION_CLOUD_FOLLOW_H

#include "transfer/moved_secret.h"
#include "transfer/region/cloud_followups.h"

/* The state of one poll. The pointers are borrowed. */
struct cloud_following {
    const struct cloud_context *context;
    struct followups *followups;
    bool is_whole;      /* this poll is a full scan */
    uint64_t n_brought; /* replicas that were created or changed */
    bool doubts_list;   /* the list and a direct read disagree on whether a secret exists */
    struct err *err;
};

/* Updates the replica of a listed secret. `rereads` reads the secret even if the replica matches
 * the listing. May replace *listed with the fresh read. */
MUSTCHECK enum errc cloud_follow_listed(struct cloud_following *following,
                                        struct moved_secret **listed, bool rereads);
/* Handles a replica whose secret is missing from the list. The replica is removed when the service
 * confirms the deletion, or at once if the configured patterns no longer select its name. */
MUSTCHECK enum errc cloud_follow_missing(struct cloud_following *following, const char *account,
                                         const char *name, bool is_wanted);
/* Reads the secret of a due follow-up again. May end that follow-up, but changes no other. */
MUSTCHECK enum errc cloud_follow_up(struct cloud_following *following, struct followup *followup);

#endif

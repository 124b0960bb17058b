/* Keeps the local replicas of AWS's secrets up to date. If a read is refused or may be stale, the
 * secret gets a "follow-up", which is a scheduled repetition of the read.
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

/* Updates the local replica of a secret that ListSecrets returned. If `rereads` is set, the secret
 * is read even if the replica matches the listing. May replace *listed with the fresh read. */
MUSTCHECK enum errc cloud_follow_listed(struct cloud_following *following,
                                        struct moved_secret **listed, bool rereads);
/* Handles a replica whose secret is missing from the list. The replica is removed when the service
 * confirms the deletion, or at once if the configured patterns no longer select its name. */
MUSTCHECK enum errc cloud_follow_missing(struct cloud_following *following, const char *account,
                                         const char *name, bool is_wanted);
/* Performs the read that `followup` scheduled. May free `followup`, but changes no other entry. */
MUSTCHECK enum errc cloud_follow_up(struct cloud_following *following, struct followup *followup);

#endif

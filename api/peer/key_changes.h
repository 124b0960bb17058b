/* Stores the changes that an exchange or the passing of time has made to a multi-Region key, and
 * reports them to the audit trail. Any thread may call these functions. */
#ifndef API_PEER_KEY_CHANGES_H
#define API_PEER_KEY_CHANGES_H

#include "api/request.h"
#include "storage/kms_regions.h"

/* The other members of failover groups receive copies of the policies of keys at this path. */
#define KEY_COPIES_PATH "/v1/keys/copies"

struct key_change {
    const char *account;
    const Redoubt__Key *was;   /* the stored record */
    Redoubt__Key *key;         /* a copy of `was` that may have been changed */
    struct proposal *proposal; /* owned by the arena; NULL if there is nothing to store */
};

/* Reads a key of the site's account. If it does not exist, ret->key is NULL. */
MUSTCHECK enum errc key_change_begin(const struct kms_site *site, const char *key_id,
                                     struct key_change *ret);
/* Sets change->proposal, unless the key is unchanged. */
MUSTCHECK enum errc key_change_propose(const struct kms_site *site, struct key_change *change);
/* Writes the audit events for a change of a multi-Region key, and has the key's copies sent.
 * Returns false, and does nothing, if the change's proposal was not applied. */
bool key_change_report(const struct service *service, const struct key_change *change);
/* Writes the audit event for a lost key that this region has got back. */
void key_change_report_return(const struct service *service, const char *account,
                              const char *key_id);

#endif

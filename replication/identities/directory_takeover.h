/* One region, the home, accepts all changes of IAM identities. If the home is lost, the primary of
 * an automatic failover group becomes the new home. This module decides when (PROTOCOL.md, "An
 * automatic move"). It runs on the leader, in the tick of directory_news.c.
 *
 * The observations are kept only in memory, so a new leader starts the wait again. */
#ifndef REPLICATION_IDENTITIES_DIRECTORY_TAKEOVER_H
#define REPLICATION_IDENTITIES_DIRECTORY_TAKEOVER_H

#include "replication/identities/directory_follower.h"
#include "replication/identities/directory_survey.h"

enum {
    /* The home must be missed for so long after an automatic failover has deposed it. The wait
     * outlasts a query that was sent just before a partition healed, and the query after it. */
    TAKEOVER_DEPOSED_MS = LIMIT_DIRECTORY_AWAY_MS + 2 * LIMIT_DIRECTORY_ASK_MS,
    /* The home must be missed for so long in all other cases. The wait outlasts a restart. */
    TAKEOVER_MISSED_MS = 30 * 1000,
};

struct directory_takeover;

/* Borrows the options. Returns owned, or NULL without memory. */
struct directory_takeover *directory_takeover_new(const struct directory_follower_options *options);
/* Call this after the client's last tick. It accepts NULL. */
void directory_takeover_free(struct directory_takeover *takeover);

/* Notes that `region` has answered a query for news. `page` is NULL if it has refused the query. */
void directory_takeover_note(struct directory_takeover *takeover, const char *region,
                             const Redoubt__DirectoryPage *page);
/* Call this about once a second. Returns true if this region has to follow the move *ret, whose
 * strings are valid until the next call of any of these functions. */
MUSTCHECK bool directory_takeover_poll(struct directory_takeover *takeover, const struct view *view,
                                       const Redoubt__Directory *head, Redoubt__DirectoryMove *ret);
/* Writes the log event and the audit record of the last move that the poll has returned. */
void directory_takeover_report(const struct directory_takeover *takeover);
/* Starts the wait again. Call this while the node does not lead. */
void directory_takeover_reset(struct directory_takeover *takeover);

#endif

/* Spreads moves of the identities' home, deactivated access keys and ended sessions. From level 9
 * on, the leader asks each region that shares its identities about once a second. The calls
 * are independent, so a silent region delays no other. Runs in the directory follower's tick. */
#ifndef REPLICATION_IDENTITIES_DIRECTORY_NEWS_H
#define REPLICATION_IDENTITIES_DIRECTORY_NEWS_H

#include "replication/directory_page.h"
#include "replication/identities/directory_follower.h"

#include <string.h>

struct directory_news;

/* Borrows the options. Returns owned, or NULL without memory. */
struct directory_news *directory_news_new(const struct directory_follower_options *options);
/* Call this after the client's last tick. It waits for a pending proposal, and accepts NULL. */
void directory_news_free(struct directory_news *news);
/* Returns the milliseconds until the next tick is due. `node` is NULL unless this node leads. */
uint64_t directory_news_tick(struct directory_news *news, struct node *node);
/* Returns whether this region has followed another move since the last call. */
bool directory_news_take_move(struct directory_news *news);

/* Returns true if `region` may follow a move now. `setting` is its [identity] home, or NULL. A new
 * region starts as the home of an empty directory, and must first switch to the home that `setting`
 * names. Otherwise DIRECTORY_FOLLOW would record the empty directory as a complete copy, and a
 * later forced move could choose it as the newest copy. */
static inline bool directory_may_follow(const Redoubt__Directory *head, const char *region,
                                        const char *setting) {
    return setting != NULL && !directory_awaits_setting(head, region, setting);
}
/* Returns true if `region` is the home, or has a record of a complete copy of the identities. A
 * region with a new store has no such record until its first copy finishes. */
static inline bool directory_has_had_copy(const Redoubt__Directory *head, const char *region) {
    Redoubt__DirectoryPlace reached;

    return directory_reached(head, region, &reached);
}
/* Returns true if this region, which must be at level 9, has to follow the move in `page`. */
bool directory_news_has_move(const struct directory_follower_options *options,
                             const Redoubt__Directory *head, const Redoubt__DirectoryPage *page);
/* Returns true if `region` is this region, `own`, or a peer that may share its identities. */
static inline bool directory_is_shared_with(struct peer_regions *regions, const char *own,
                                            const char *region) {
    return strcmp(region, own) == 0 ||
           (peer_regions_know(regions, region) && !peer_regions_is_isolated(regions, region) &&
            !peer_regions_have_cloud(regions, region));
}
/* Returns an owned DIRECTORY_FOLLOW, or NULL without memory. A NULL `setting` ends the move. */
struct proposal *directory_follow_new(const Redoubt__DirectoryMove *move, const char *setting,
                                      bool only_at_home);

#endif

/* Says how far this region has got in the log of the group of the identities. Unlike a directory's
 * revision, the position means the same in every member. Any thread may call these functions. */
#ifndef API_ACCESS_DIRECTORY_POSITION_H
#define API_ACCESS_DIRECTORY_POSITION_H

#include "base/errc.h"

#include <stdbool.h>
#include <stdint.h>

struct engine;
struct view;

struct directory_position {
    bool is_set;       /* false if the region is not a member, or cannot read its store */
    uint64_t epoch_ms; /* the beginning of the epoch to which the stamp belongs */
    uint64_t stamp;    /* 0 while the region has no copy, or a suspect one */
};

struct directory_position directory_position_read(struct engine *engine);
/* Returns true if this region is known to have no change that `other` lacks. */
bool directory_is_at_most(struct engine *engine, const struct directory_position *other);

/* `revision` is the revision of a directory entry, such as a role. Sets *ret to true if a majority
 * of the regions may lack the entry's latest change: this region has made the change as the home
 * and still waits for confirmations, or a failover has made the change suspect. A region that only
 * follows the home cannot tell, and gets false. */
MUSTCHECK enum errc directory_entry_is_unconfirmed(const struct view *view, uint64_t revision,
                                                   bool *ret);

#endif

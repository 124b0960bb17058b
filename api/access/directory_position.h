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

/* Sets *ret if this region knows that a majority may lack the change that has given an entry its
 * `revision`. A member that has got the change from the present home cannot know that. */
MUSTCHECK enum errc directory_entry_is_unconfirmed(const struct view *view, uint64_t revision,
                                                   bool *ret);

#endif

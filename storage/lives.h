/* The lives of a region's state, and whether the links to another region can be believed in the
 * present one: PROTOCOL.md, "When a region goes back in time".
 *
 * Any thread; the records are written by state/commands/contact.c alone. */
#ifndef STORAGE_LIVES_H
#define STORAGE_LIVES_H

#include "model/replication_status.h"
#include "storage/life.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* From this level of the region on its state has lives. */
enum { LEVEL_OF_LIVES = 7 };

/* So many are remembered. Who has not heard of this region for longer compares everything. */
enum { LIVES_MAX = 16 };

/* So many lives may begin, and a secret change in each, before a replica has heard of the first. */
enum { GAPS_MAX = LIVES_MAX };

/* Owned by the caller; NULL: the region is in its first life, or was never in contact. */
MUSTCHECK enum errc view_lives(const struct view *view, Redoubt__Lives **ret);
MUSTCHECK enum errc view_contact(const struct view *view, const char *region,
                                 Redoubt__Contact **ret);

/* Of a secret; NULL: none. Owned by the caller. */
MUSTCHECK enum errc view_gaps(const struct view *view, const char *account, const char *name,
                              Redoubt__Gaps **ret);

/* One of them is around the revision. Pure. */
bool gaps_have(Redoubt__Gap *const *gaps, size_t n, uint64_t revision);

/* The id of the present life. Takes NULL. Pure. */
uint64_t lives_present(const Redoubt__Lives *lives);
/* The state with these lives has gone through that moment, or has not come to it yet: it has not
 * gone back behind it. Pure. */
bool lives_have(Redoubt__Life *const *lives, size_t n, const Redoubt__Moment *moment);

/* Replicas in `region` are what the links to it say. False: one of the two regions may have gone
 * back in time, and nobody knows yet whether it has, or what differs. */
MUSTCHECK enum errc view_is_confirmed(const struct view *view, const char *region, bool *ret);

/* What may be said of a link: it is not InSync before its region is confirmed, nor where the state
 * cannot be read. */
enum link_status view_link_status(const struct view *view, const Redoubt__Secret *secret,
                                  const Redoubt__Link *link);

/* What this region says of itself to `region`, owned by the caller. NULL: nothing, its level has no
 * lives. */
MUSTCHECK enum errc standing_load(const struct view *view, const char *region,
                                  Redoubt__Standing **ret);

#endif

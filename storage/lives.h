/* Reads the lives (incarnations) of a region's state, and tells whether the links to a peer region
 * are confirmed in the current life. See "When a region goes back in time" in
 * replication/PROTOCOL.md. Only state/commands/contact.c writes these records. Any thread. */
#ifndef STORAGE_LIVES_H
#define STORAGE_LIVES_H

#include "model/replication_status.h"
#include "storage/life.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The first region level that records lives. */
enum { LEVEL_OF_LIVES = 7 };

/* A region remembers this many lives. A peer that knows none of them compares all links. */
enum { LIVES_MAX = 16 };

/* A secret may change in each remembered life before its replica hears of the first change. */
enum { GAPS_MAX = LIVES_MAX };

/* The caller owns *ret. It is NULL if the region is in its first life (view_lives), or has never
 * been in contact with `region` (view_contact). */
MUSTCHECK enum errc view_lives(const struct view *view, Redoubt__Lives **ret);
MUSTCHECK enum errc view_contact(const struct view *view, const char *region,
                                 Redoubt__Contact **ret);

/* Gets the gaps in a secret's revisions. The caller owns *ret, which is NULL if there are none. */
MUSTCHECK enum errc view_gaps(const struct view *view, const char *account, const char *name,
                              Redoubt__Gaps **ret);

/* Returns whether `revision` lies inside one of the gaps. Pure. */
bool gaps_have(Redoubt__Gap *const *gaps, size_t n, uint64_t revision);

/* Returns the id of the current life. Accepts NULL. Pure. */
uint64_t lives_present(const Redoubt__Lives *lives);
/* Returns false if a state with these lives has lost the log position `moment` by going back in
 * time. A position that the current life has not reached yet is not lost. Pure. */
bool lives_have(Redoubt__Life *const *lives, size_t n, const Redoubt__Moment *moment);

/* Sets *ret if the links to `region` are known to describe its replicas correctly. *ret is false
 * while either region may have gone back in time and the differences are unknown. */
MUSTCHECK enum errc view_is_confirmed(const struct view *view, const char *region, bool *ret);

/* Returns the status to report for a link. The status is never InSync while the link's region is
 * unconfirmed, or if the state cannot be read. */
enum link_status view_link_status(const struct view *view, const Redoubt__Secret *secret,
                                  const Redoubt__Link *link);

/* Builds the header that this region sends to `region`. The caller owns *ret, which is NULL below
 * LEVEL_OF_LIVES. */
MUSTCHECK enum errc standing_load(const struct view *view, const char *region,
                                  Redoubt__Standing **ret);

#endif

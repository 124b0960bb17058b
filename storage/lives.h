/* Reads the records of a region's incarnations, which the code calls lives. A new incarnation
 * begins whenever the region's state may have gone back in time, as after a restore. See "When a
 * region goes back in time" in replication/PROTOCOL.md. Only state/commands/contact.c writes these
 * records. Any thread may call these functions. */
#ifndef STORAGE_LIVES_H
#define STORAGE_LIVES_H

#include "model/levels.h"
#include "model/replication_status.h"
#include "storage/life.pb-c.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A region remembers this many of its incarnations. If a peer region knows none of them, the two
 * regions compare every secret that they replicate to each other. */
enum { LIVES_MAX = 16 };

/* A secret may skip a range of revision numbers in each remembered incarnation (view_gaps). */
enum { GAPS_MAX = LIVES_MAX };

/* The caller owns *ret. view_lives sets it to NULL if this region is in its first incarnation.
 * view_contact sets it to NULL if this region has never been in contact with `region`. */
MUSTCHECK enum errc view_lives(const struct view *view, Redoubt__Lives **ret);
MUSTCHECK enum errc view_contact(const struct view *view, const char *region,
                                 Redoubt__Contact **ret);

/* Gets the gaps of a secret: the ranges of revision numbers that it skipped when a new incarnation
 * began. The caller owns *ret, which is NULL if there are none. */
MUSTCHECK enum errc view_gaps(const struct view *view, const char *account, const char *name,
                              Redoubt__Gaps **ret);

bool gaps_have(Redoubt__Gap *const *gaps, size_t n, uint64_t revision);

/* Returns the id of the current incarnation, or 0 if `lives` is NULL. This function has no side
 * effects. */
uint64_t lives_present(const Redoubt__Lives *lives);
bool lives_include(Redoubt__Life *const *lives, size_t n, uint64_t id);
/* Returns true if the incarnation `id` of the contact's region is known to have ended. */
bool lives_is_overtaken(const Redoubt__Contact *contact, uint64_t id);
/* Returns whether the log position `moment` is part of the history that `lives` describes, rather
 * than having been discarded by a rollback such as a restore. Returns true for every position in
 * the current incarnation, even one that has not been reached yet. This function has no side
 * effects. */
bool lives_have(Redoubt__Life *const *lives, size_t n, const Redoubt__Moment *moment);

/* Sets *ret to whether this region's replication links to `region` are known to match the replicas
 * in `region`. After a possible rollback of either region, such as a restore, *ret is false until
 * the two regions have compared their states. */
MUSTCHECK enum errc view_is_confirmed(const struct view *view, const char *region, bool *ret);

/* Returns the status to report for a link. The status is never InSync while the link's region is
 * unconfirmed, or if the state cannot be read. */
enum link_status view_link_status(const struct view *view, const Redoubt__Secret *secret,
                                  const Redoubt__Link *link);

/* Builds the incarnation header that accompanies replication messages to `region`. The caller owns
 * *ret, which is NULL below LEVEL_OF_LIVES. */
MUSTCHECK enum errc standing_load(const struct view *view, const char *region,
                                  Redoubt__Standing **ret);

#endif

/* Knows whether this node's region is a current member of its failover groups
 * (docs/reference/balancers.md).
 *
 * The region's leader reaches the verdict (replication/groups/group_currency.h), and
 * api/serving/currency_check.h brings it to every node. Any thread may call these functions, and
 * all of them but currency_update accept NULL, which is always current. */
#ifndef API_SERVING_CURRENCY_H
#define API_SERVING_CURRENCY_H

#include "api/serving/verdict.h"
#include "base/world.h"
#include "replication/groups/group_currency.h"

#include <stdatomic.h>

#define CURRENCY_REASONS                                                                           \
    (REASON(UNHEARD) | REASON(CUT_OFF) | REASON(INCOMPLETE) | REASON(BEHIND_PRIMARY) |             \
     REASON(BEHIND_HOME))

struct currency;

/* Borrows `world`. Returns owned, or NULL if memory runs out. The node is not current at first. */
struct currency *currency_new(const struct world *world);
void currency_free(struct currency *currency);

/* The things with which this region has to keep up, as its own store shows them. */
struct currency_duties {
    uint64_t ids[ALL_GROUPS_MAX + 1]; /* each is a group's id, or CURRENCY_IDENTITY_COPY_ID */
    size_t n_ids;
    bool is_in_doubt; /* the region may lack a group, so the list may be incomplete */
};

/* `verdict` is empty if the leader has given none lately. Returns true if a group has just been cut
 * off. */
bool currency_update(struct currency *currency, const struct currency_duties *duties,
                     const struct region_verdict *verdict);

/* Returns the monotonic time until which the node is current, for as long as `currency` lives. */
const _Atomic uint64_t *currency_deadline(const struct currency *currency);
/* Returns the time since the node was last found current. */
uint64_t currency_lapse_ms(const struct currency *currency);
/* Returns the reasons why the region is not current, as a mask of CURRENCY_REASONS, or 0. Code
 * outside verdict.c should call serving_verdict instead. */
uint64_t currency_reasons(struct currency *currency);
/* Returns how old the region's copies may be, or UINT64_MAX if that is not known. */
uint64_t currency_age_ms(struct currency *currency);

/* Returns true if any group is cut off. It takes no lock, so that every write can afford it. */
bool currency_has_cut(const struct currency *currency);
/* Returns true if no write to the group can succeed through this region. `group` may be NULL. */
bool currency_is_cut_off(struct currency *currency, const Redoubt__Group *group);
/* Returns true if this region has stopped keeping up with the group's log. */
bool currency_is_behind(struct currency *currency, uint64_t id);
/* Returns true if `region` shares a group with this one, and its probes have been timing out. */
bool currency_is_silent(struct currency *currency, const char *region);

#endif

/* Tells the receiver whether a page of a failover group has overtaken the page before it.
 *
 * A primary's pages travel on separate connections, and a small page often arrives before a large
 * one. The state machine would ignore the early page, and the primary would send a round trip's
 * pages again. The receiver therefore holds an early page back for a moment. This is only a hint:
 * the state machine still checks every page. Any thread may call these functions. */
#ifndef REPLICATION_PAGE_ORDER_H
#define REPLICATION_PAGE_ORDER_H

#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stdint.h>

struct page_position {
    uint64_t stream; /* identifies the group, the sender and its promise; 0 without a page */
    uint64_t after, through;
};

/* `report` must be valid. `page` may be NULL. */
struct page_position page_position_of(const Redoubt__GroupReport *report,
                                      const Redoubt__GroupPage *page);
/* Returns true if the page begins after the end of all proposed pages of its stream. The first page
 * of a stream is never early. */
bool page_is_early(const struct page_position *position);
void page_note_proposed(const struct page_position *position);

#endif

/* Stores the links that sign people in to the console. A link works once, for CONSOLE_LINK_MS.
 * Only the node that created it has it, so the link's text begins with the id of that node and a
 * hash of its region.
 *
 * Each link maps to temporary credentials, whose memory is wiped after use. A restart invalidates
 * all links. Thread-safe. */
#ifndef API_CONSOLE_LINKS_H
#define API_CONSOLE_LINKS_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/world.h"

#include <stdbool.h>
#include <stdint.h>

enum { CONSOLE_LINK_TEXT = 64, CONSOLE_LINK_MS = 5 * 60 * 1000, CONSOLE_LINKS = 64 };

struct console_links;

/* The caller owns the result. Returns NULL if memory runs out. */
struct console_links *console_links_new(const struct world *world);
void console_links_free(struct console_links *links); /* accepts NULL */

/* Returns true if a node of `region` has created the link, and sets *ret_node to that node. */
bool console_link_is_from(const char *link, const char *region, uint64_t *ret_node);

/* Creates a link and stores a copy of `grant`, the data that the link's user will receive. A full
 * table drops its oldest link. Can fail with ERR_NO_MEMORY. */
MUSTCHECK enum errc console_links_add(struct console_links *links, const char *region,
                                      uint64_t node, const struct buf *grant,
                                      char ret[CONSOLE_LINK_TEXT + 1]);
/* Appends the link's grant to `ret`, which the caller must wipe, and deletes the link. Returns
 * false if there is no such link. */
MUSTCHECK bool console_links_take(struct console_links *links, const char *link, struct buf *ret);

#endif

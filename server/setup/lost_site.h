/* Decides whether `redoubt invite --replace` may give a site's name to a new machine, and says what
 * only that site had. The answers come from the report of `redoubt status`. */
#ifndef SERVER_SETUP_LOST_SITE_H
#define SERVER_SETUP_LOST_SITE_H

#include "api/status/overview.h"
#include "server/command/command.h"

/* `home` is the home of the identities, or "". Returns ERR_RESOURCE_EXISTS if the site answers. */
MUSTCHECK enum errc lost_site_check(const struct overview *overview, const char *site,
                                    const char *home, struct err *err);
/* Returns a generation for the successor of the site whose row of ListRegions is `row`. It is a
 * time, so that two sites that each invite a replacement choose different ones. */
int64_t lost_site_next_generation(const json_t *row, int64_t now_ms);
/* Stores the generation for that site. This region's peers then refuse the site too. */
MUSTCHECK enum errc lost_site_retire(struct server *server, const json_t *row, int64_t generation,
                                     struct err *err);
/* Prints to standard error. */
void lost_site_describe(const struct overview *overview, const char *site);

#endif

/* Decides whether `redoubt invite --replace` may give a site's name to a new machine, and says what
 * only that site had. The answers come from the report of `redoubt status`. */
#ifndef SERVER_SETUP_LOST_SITE_H
#define SERVER_SETUP_LOST_SITE_H

#include "api/status/overview.h"
#include "server/command/command.h"

/* `home` is the home of the identities, or "". Returns ERR_RESOURCE_EXISTS if the site answers. */
MUSTCHECK enum errc lost_site_check(const struct overview *overview, const char *site,
                                    const char *home, struct err *err);
/* Prints to standard error. */
void lost_site_describe(const struct overview *overview, const char *site);

#endif

/* Gives the parts of a running server new settings. Each part takes all of its new settings, or
 * keeps its old ones. Main thread. */
#ifndef SERVER_LIVE_PARTS_H
#define SERVER_LIVE_PARTS_H

#include "server/config/settings.h"
#include "server/subsystems.h"

struct live_part {
    const char *names; /* the part's settings; each word is the beginning of SECTION.KEY */
    /* `parts->config` still has the old settings. */
    enum errc (*apply)(struct parts *parts, const struct config *next, struct err *err);
};

/* The table ends with an entry whose `names` is NULL. */
extern const struct live_part live_parts[];
bool live_part_has(const struct live_part *part, const struct setting *setting);

/* The start of the server calls the following functions too. */

/* Sets the members of the service that are texts of the configuration. */
MUSTCHECK enum errc live_parts_set_texts(struct parts *parts, const struct config *config,
                                         struct err *err);
/* Opens the identity providers, or replaces them. */
MUSTCHECK enum errc live_parts_open_providers(struct parts *parts, const struct config *config,
                                              struct err *err);
/* Creates a backup manager that has not been started. The caller owns *ret. */
MUSTCHECK enum errc live_parts_new_backups(struct parts *parts, const struct config *config,
                                           struct backup_manager **ret, struct err *err);
struct listener_options live_parts_metrics_listener(struct parts *parts, const char *address);

#endif

/* Prepares a run of `redoubt rekey`: finds the stolen nodes and sites by their names, and creates
 * and signs the order with the new authority (api/rekey_order.h). */
#ifndef SERVER_SETUP_REKEY_PLAN_H
#define SERVER_SETUP_REKEY_PLAN_H

#include "api/peer/known_node_lists.h"
#include "api/rekey_order.h"
#include "server/command/command.h"

/* A zeroed plan is ready for rekey_plan_read. */
struct rekey_plan {
    struct known_report known;
    json_t *regions; /* owned; the response of ListRegions */
    uint64_t self;
    /* If the node has an unfinished order, a new one inherits its stolen nodes and sites. */
    bool is_unfinished;
    struct rekey_message message;
};

/* Reads the nodes, the regions and this node's order. Call it again to refresh the first two. */
MUSTCHECK enum errc rekey_plan_read(struct server *server, struct rekey_plan *plan,
                                    struct err *err);
void rekey_plan_fini(struct rekey_plan *plan);

/* Adds a node's id, its host, or a site's name to the order's lists. Sets *ret_is_new to true
 * unless `earlier`, a list like the order's `stolen`, has it and it has stayed out since. */
MUSTCHECK enum errc rekey_plan_add(const struct server *server, struct rekey_plan *plan,
                                   const char *name, const char *earlier, bool *ret_is_new,
                                   struct err *err);
/* Returns the row of ListRegions, or NULL. */
const json_t *rekey_plan_find_region(const struct rekey_plan *plan, const char *region);
/* Returns true if a node of the region is on record. A site that was shut out has none. */
bool rekey_plan_knows_nodes_of(const struct rekey_plan *plan, const char *region);

/* Pins the certificates on record. Fails with ERR_BUSY if a node has none. */
MUSTCHECK enum errc rekey_plan_pin(const struct server *server, struct rekey_plan *plan,
                                   struct err *err);
/* Prints the nodes that will get the new authority, and when each one's certificate was first seen.
 */
void rekey_plan_print(struct cli *cli, const struct rekey_plan *plan);
/* Creates the authority, leaves its key in the data folder, and signs the order. */
MUSTCHECK enum errc rekey_plan_sign(const struct config *config, struct rekey_plan *plan,
                                    struct err *err);
/* Signs a later stage. Fails if this node lacks the new authority's key. */
MUSTCHECK enum errc rekey_plan_advance(const struct config *config, struct rekey_message *message,
                                       enum rekey_stage stage, struct err *err);

#endif

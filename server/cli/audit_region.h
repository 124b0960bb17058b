/* What `redoubt audit search` asks of a running server: the records of all nodes of its region, or
 * which other nodes there are. One thread. */
#ifndef SERVER_CLI_AUDIT_REGION_H
#define SERVER_CLI_AUDIT_REGION_H

#include "audit/events_page.h"
#include "audit/search.h"

/* What a search of a region has left out. */
struct audit_gaps {
    struct events_gap nodes[LIMIT_PEERS];
    size_t n;
    bool is_unknown; /* a former release has answered, which does not name its gaps */
};

/* Calls `fn` for each matching record, the newest first, until it returns false. `place` is a
 * configuration file or a URL. *gaps is zero before. */
MUSTCHECK enum errc audit_region_each(const char *place, const struct search_terms *terms,
                                      audit_line_fn *fn, void *arg, struct audit_gaps *gaps,
                                      struct err *err);
/* Names the gaps on standard error. Returns true if there are none. */
MUSTCHECK bool audit_gaps_print(const struct audit_gaps *gaps);

/* After a search of one node's files: says on standard error that other nodes have records too,
 * unless the node's server says that it is alone. `is_json`: standard output has lines of JSON. */
void audit_other_nodes_print(const char *config_path, bool is_json);

#endif

/* Reads the pages of LookupEvents from a region, or from all members of its failover groups, and
 * merges them, the newest record first. It holds one page of each region. */
#ifndef SERVER_CLI_AUDIT_TRAILS_H
#define SERVER_CLI_AUDIT_TRAILS_H

#include "replication/groups/doubt.h"
#include "server/command/command.h"

struct audit_trails {
    /* The caller sets these three members. The callback returns false to end the search. */
    bool has_members;
    bool (*record_cb)(void *arg, const char *record);
    void *arg;

    char other_members[REGION_LIST];
    json_t *gaps; /* owned; for each node or region whose records are missing, the reason */
    bool is_from_old_node; /* a node runs release 0.2.0, which does not report missing records */
};

/* The terms are those of cli->request. Only a failure of the first region is an error. */
MUSTCHECK enum errc audit_trails_read(struct cli *cli, struct audit_trails *trails,
                                      struct err *err);
/* Warns about missing records. Returns true if there was nothing to warn about. */
bool audit_trails_print_gaps(const struct audit_trails *trails);

#endif

/* The advice that `redoubt region rejoin` prints below its list of former primaries. It never
 * chooses between regions that have promoted: only the operator knows which one the clients use. */
#ifndef SERVER_CLI_REJOIN_ADVICE_H
#define SERVER_CLI_REJOIN_ADVICE_H

#include "replication/failover_report.h"

/* A summary of the rows so far. It begins as all zero. */
struct rejoin_advice {
    char regions[LIMIT_PEERS][LIMIT_REGION_NAME + 1]; /* that have promoted */
    size_t n_regions;
    bool has_replicas;
};

void rejoin_advice_add(struct rejoin_advice *advice, const struct failover_row *row);
/* `own` is the region of the former primaries. At least one row has been added.
 * `may_omit_regions` is the member of struct failover_page. */
void rejoin_advice_print(const struct rejoin_advice *advice, const char *own,
                         bool may_omit_regions);

#endif

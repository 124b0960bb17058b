/* What an administrator is told of the other regions. Pure; any thread. */
#ifndef API_ADMIN_REGION_WIRE_H
#define API_ADMIN_REGION_WIRE_H

#include "model/json_struct.h"
#include "replication/failover_report.h"

/* The values of `how` when a region is added. Without `how` a region stays what it was. */
#define REGION_ISOLATED "isolated"
#define REGION_TRUSTED  "trusted"

struct region_row {
    char name[LIMIT_REGION_NAME + 1];
    char *addresses; /* owned; "" where none are known */
    bool is_added;   /* by an administrator; else it is the configuration's */
    bool is_paused, is_removed, is_isolated;
    char state[32]; /* whether it answers: the command line's own finding */
};
struct region_rows {
    char region[LIMIT_REGION_NAME + 1]; /* that answers */
    struct region_row rows[2 * LIMIT_PEERS];
    size_t n;
};
extern const struct json_struct region_row_json;
extern const struct json_struct region_rows_json; /* region_rows_fini, in any case */
void region_rows_fini(struct region_rows *rows);

/* What ties this region to another one, as far as a page has looked. */
struct region_ties {
    uint64_t links;                     /* secrets that are replicated there */
    uint64_t replicas;                  /* of its primaries, here */
    uint64_t notices;                   /* that it has not heard: removals, promotions */
    char next[FAILOVER_PLACE_TEXT + 1]; /* to go on from; "": that was all */
};
extern const struct json_struct region_ties_json;

#endif

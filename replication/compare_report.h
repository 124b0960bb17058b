/* Writes and reads the JSON for one page of a comparison of two regions. A page has the names of
 * secrets, but no values or digests. The functions do no I/O, and any thread may call them. */
#ifndef REPLICATION_COMPARE_REPORT_H
#define REPLICATION_COMPARE_REPORT_H

#include "model/json_struct.h"
#include "replication/compare.h"
#include "replication/failover_report.h"

/* The request's "how" member is a space-separated list of these words. */
#define COMPARE_VALUES  "values"  /* decrypt and compare the values too */
#define COMPARE_HEAL    "heal"    /* replicate again where that repairs a difference */
#define COMPARE_ORPHANS "orphans" /* with "heal": remove replicas that have no primary */
#define COMPARE_WORDS   COMPARE_VALUES " " COMPARE_HEAL " " COMPARE_ORPHANS

/* The cursor "ACCOUNT/NAME" names the secret after which a page begins. "" is the start. */
void compare_place_write(const struct name_place *place, char out[FAILOVER_NEXT_TEXT + 1]);
MUSTCHECK bool compare_place_of(const char *after, struct name_place *ret);

struct compare_page {
    char from[LIMIT_REGION_NAME + 1]; /* the region of the primaries */
    char to[LIMIT_REGION_NAME + 1];
    uint64_t links;     /* the replicas that were compared */
    bool has_unsettled; /* false in the response of an older release */
    struct compare_unsettled unsettled;
    bool has_groups;
    uint64_t groups;  /* the failover groups of both regions, whose secrets are not compared */
    uint64_t renewed; /* the replicas that are being sent again or removed */
    struct difference *items; /* owned */
    size_t n;
    struct name_place next;
    bool is_done;
    /* These two members are the JSON form of `next`. */
    bool has_next;
    char after[FAILOVER_NEXT_TEXT + 1];
};
/* Prefer the functions below: this JSON table does not validate names or convert the cursor. */
extern const struct json_struct compare_page_json;
/* Appends an object. The caller checks out->failed. */
void compare_page_write(struct buf *out, const struct compare_page *page);
/* Fails with ERR_MALFORMED or ERR_NO_MEMORY. After OK, the caller calls compare_page_fini. */
MUSTCHECK enum errc compare_page_read(const uint8_t *data, size_t len, struct compare_page *ret);
void compare_page_fini(struct compare_page *page);

#endif

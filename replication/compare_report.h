/* A piece of the comparison of two regions, as the administrator's listener answers it: JSON, both
 * ends in one place. Names of secrets are in it, no value and no digest of one. Pure but for
 * memory; any thread. */
#ifndef REPLICATION_COMPARE_REPORT_H
#define REPLICATION_COMPARE_REPORT_H

#include "model/json_struct.h"
#include "replication/compare.h"
#include "replication/failover_report.h"

/* Words in admin_ask.how, which are separated by spaces. */
#define COMPARE_VALUES  "values"  /* values are opened and compared too */
#define COMPARE_HEAL    "heal"    /* what can be made good is sent again */
#define COMPARE_ORPHANS "orphans" /* with it: replicas that no link knows are removed */
#define COMPARE_WORDS   COMPARE_VALUES " " COMPARE_HEAL " " COMPARE_ORPHANS

/* admin_ask.after: "ACCOUNT/NAME", the secret behind which a piece begins; "" is before the first.
 */
void compare_place_write(const struct name_place *place, char out[FAILOVER_NEXT_TEXT + 1]);
MUSTCHECK bool compare_place_of(const char *after, struct name_place *ret);

struct compare_page {
    char from[LIMIT_REGION_NAME + 1]; /* of the primaries */
    char to[LIMIT_REGION_NAME + 1];
    uint64_t links;     /* that were looked at */
    bool has_unsettled; /* not of a former release */
    struct compare_unsettled unsettled;
    uint64_t renewed;         /* that are sent again, or removed */
    struct difference *items; /* owned */
    size_t n;
    struct name_place next;
    bool is_done;
    /* The next place as it is written. */
    bool has_next;
    char after[FAILOVER_NEXT_TEXT + 1];
};
extern const struct json_struct compare_page_json; /* but for what is checked and added here: */
/* Appends an object (look at out->failed). */
void compare_page_write(struct buf *out, const struct compare_page *page);
/* ERR_MALFORMED, ERR_NO_MEMORY. *ret is the caller's to compare_page_fini when it returns OK. */
MUSTCHECK enum errc compare_page_read(const uint8_t *data, size_t len, struct compare_page *ret);
void compare_page_fini(struct compare_page *page);

#endif

/* What an operator is told of a region that was lost, or has come back: pages of secrets. Pure; any
 * thread.
 *
 * Four lists: replicas here whose primary's region is lost; primaries here that another region has
 * promoted its replicas of; secrets here that were promoted from such a region; and replicas
 * elsewhere about which this region has lost something, a row each. */
#ifndef REPLICATION_FAILOVER_REPORT_H
#define REPLICATION_FAILOVER_REPORT_H

#include "base/limits.h"
#include "model/json_struct.h"
#include "replication/ship_board.h"

enum {
    FAILOVER_PLACE_TEXT = LIMIT_ACCOUNT + 1 + 20, /* "ACCOUNT:NUMBER": the last secret looked at */
    FAILOVER_NEXT_TEXT = LIMIT_ACCOUNT + 1 + LIMIT_NAME, /* that, or "ACCOUNT/NAME" */
    FAILOVER_REF_TEXT =
        LIMIT_ACCOUNT + 1 + LIMIT_NAME + 1 + LIMIT_ARN_SUFFIX, /* "ACCOUNT:NAME-SUFFIX" */
    FAILOVER_TEXT = 1024,
};

/* A secret by its names. */
struct failover_ref {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
};

struct failover_row {
    struct failover_ref ref;
    uint64_t revision; /* here; of a replica: what it has of its primary */
    int64_t changed_ms;
    /* Of the other one, where there is one. */
    char region[LIMIT_REGION_NAME + 1];
    bool is_told;            /* the next two are known */
    uint64_t revision_there; /* when it was promoted */
    uint64_t missed;         /* changes since then: revisions may jump */
    int64_t promoted_ms;     /* 0: not told */
    bool is_given; /* a replica of it takes the name here, before the deletion's window ends */
    char lost[16]; /* here: "change" that the replica has, or its "removal" */
    /* Regions of remaining replicas; how far a return is ("InSync", ...); or why not. */
    char replicas[FAILOVER_TEXT];
    char status[16];
    char reason[FAILOVER_TEXT];
};

struct failover_page {
    struct failover_row rows[LIMIT_BATCH_ITEMS];
    size_t n;
    char
        next[FAILOVER_NEXT_TEXT + 1]; /* what to ask for the next page with; "": this is the last */
    /* With the first page of replicas. */
    bool answers;        /* the region that is said to be lost takes commands */
    bool is_aws;         /* it is AWS Secrets Manager */
    int64_t heard_ms;    /* when it told last, by our clock; 0: never */
    int64_t complete_ms; /* what it had changed by then, by its clock, is here */
    bool was_heard;
    uint64_t waiting;                  /* and so many changes were not */
    struct ship_unreadable unreadable; /* of AWS: only those whose replica is missing or outdated */
    /* If the region did not answer, the other peers were asked (api/admin/witnesses.h). */
    char reached_by[LIMIT_REGION_NAME + 1];      /* a peer that finds it alive */
    char unknown_witness[LIMIT_REGION_NAME + 1]; /* the first peer that could not say */
    uint64_t unknown_witnesses;                  /* how many could not say */
    /* With pages of former primaries: the region's level records one successor of a secret, and
     * more than one peer may have promoted it. */
    bool may_omit_regions;
};

extern const struct json_struct failover_row_json;
extern const struct json_struct failover_page_json;
extern const struct json_struct failover_unreadable_json; /* struct ship_unreadable */

/* "ACCOUNT:NUMBER", a place in the order of creation. False: it is none. */
MUSTCHECK bool failover_place_read(const char *text, char account[LIMIT_ACCOUNT + 1],
                                   uint64_t *ret);

/* "ACCOUNT:NAME-SUFFIX", a line each, as it goes into admin_ask.secrets. */
void failover_ref_write(struct buf *out, const struct failover_ref *ref);
/* They become the rows of a page that is all zero. ERR_MALFORMED: none, more than
 * LIMIT_BATCH_ITEMS, or something else. */
MUSTCHECK enum errc failover_refs_read(const char *text, struct failover_page *ret);

#endif

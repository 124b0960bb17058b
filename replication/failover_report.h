/* Pages of secrets for an operator who deals with a lost or returning region. Pure; any thread.
 *
 * There are four lists:
 * - local replicas whose primary is in the lost region;
 * - former primaries: local secrets whose replicas another region has promoted;
 * - local secrets that were promoted from a given region;
 * - remote replicas with a change that this region has lost. */
#ifndef REPLICATION_FAILOVER_REPORT_H
#define REPLICATION_FAILOVER_REPORT_H

#include "base/limits.h"
#include "model/json_struct.h"
#include "replication/ship_board.h"

enum {
    FAILOVER_PLACE_TEXT = LIMIT_ACCOUNT + 1 + 20,        /* the cursor "ACCOUNT:NUMBER" */
    FAILOVER_NEXT_TEXT = LIMIT_ACCOUNT + 1 + LIMIT_NAME, /* the longer cursor "ACCOUNT/NAME" */
    FAILOVER_REF_TEXT =
        LIMIT_ACCOUNT + 1 + LIMIT_NAME + 1 + LIMIT_ARN_SUFFIX, /* "ACCOUNT:NAME-SUFFIX" */
    FAILOVER_TEXT = 1024,
    FAILOVER_GROUPS_TEXT = LIMIT_GROUPS * (LIMIT_GROUP_NAME + 2),
};

/* Identifies a secret. The ARN suffix distinguishes it from an earlier secret of the same name. */
struct failover_ref {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
};

struct failover_row {
    struct failover_ref ref;
    uint64_t revision; /* the local revision; for a replica, the last revision received */
    int64_t changed_ms;
    /* These members describe the secret's counterpart in another region, if there is one. */
    char region[LIMIT_REGION_NAME + 1];
    bool is_told;            /* `revision_there` and `missed` are known */
    uint64_t revision_there; /* the counterpart's revision when it was promoted */
    uint64_t missed;         /* number of local changes after `revision_there` */
    int64_t promoted_ms;     /* 0 if unknown */
    /* The deletion releases the name to the secret in AWS or in an isolated region, without waiting
     * for the recovery window. */
    bool is_given;
    bool is_kept;  /* a return has skipped the secret, because the other region keeps its own */
    char lost[16]; /* the event that this region lost: "change" or "removal" */
    char replicas[FAILOVER_TEXT]; /* the regions that still have a replica */
    char status[16];              /* replication status to the former primary, e.g. "InSync" */
    char reason[FAILOVER_TEXT];   /* why the replication or the action has failed */
};

struct failover_page {
    struct failover_row rows[LIMIT_BATCH_ITEMS];
    size_t n;
    char next[FAILOVER_NEXT_TEXT + 1]; /* the next page's cursor; "" on the last page */
    /* The next members describe the lost region. Only the first page of replicas sets them. */
    bool answers;        /* the region still accepts writes */
    bool is_aws;         /* the region is AWS Secrets Manager */
    int64_t heard_ms;    /* the time of its last report, by the local clock; 0 if never */
    int64_t complete_ms; /* all changes that it made before this time (its clock) have arrived */
    bool was_heard;
    uint64_t waiting;                  /* unsent changes in its last report */
    struct ship_unreadable unreadable; /* AWS secrets whose replica is missing or outdated */
    /* If the region did not answer, the other peers were asked whether they can reach it. */
    char reached_by[LIMIT_REGION_NAME + 1];      /* a peer that can reach the region */
    char unknown_witness[LIMIT_REGION_NAME + 1]; /* the first peer that gave no clear answer */
    uint64_t unknown_witnesses;                  /* the number of such peers */
    /* Set if the list of former primaries may omit promoting regions. Below LEVEL_OF_SUCCESSORS,
     * only one promotion per secret is recorded, although several peers may have promoted it. */
    bool may_omit_regions;
    /* The failover groups that the command does not affect, separated by commas. For a promotion
     * the other region is their primary, and for a return it is a member. */
    char groups[FAILOVER_GROUPS_TEXT];
    uint64_t n_grouped; /* secrets that the page omits, because their names belong to a group */
};

extern const struct json_struct failover_page_json;

/* Parses the cursor "ACCOUNT:NUMBER", a position in creation order. False if it is malformed. */
MUSTCHECK bool failover_place_read(const char *text, char account[LIMIT_ACCOUNT + 1],
                                   uint64_t *ret);

/* Parses lines of the form "ACCOUNT:NAME-SUFFIX" into the rows of a zeroed page. Returns
 * ERR_MALFORMED unless there are 1 to LIMIT_BATCH_ITEMS valid lines. */
MUSTCHECK enum errc failover_refs_read(const char *text, struct failover_page *ret);

#endif

/* Declarations shared by the files overview_judge*.c.
 *
 * Each root cause is reported as one problem. A failure that goes away when its cause is fixed is
 * appended to the description of that cause. A failure that needs a separate fix is reported as a
 * separate problem. */
#ifndef API_STATUS_OVERVIEW_JUDGE_H
#define API_STATUS_OVERVIEW_JUDGE_H

#include "api/status/overview.h"

enum { MINUTE_MS = 60 * 1000 };

enum severity { SEVERITY_LOSS, SEVERITY_NOTICE, SEVERITY_WARNING, SEVERITY_URGENT };

struct judge {
    struct overview *overview;
    const struct overview_region *region;
    unsigned voters, working;      /* the region's voters, and how many of them can vote now */
    uint64_t node;                 /* the id of the node that is being evaluated, or 0 */
    struct overview_problem draft; /* the latest finding, which is not in a list yet */
    enum severity severity;
};

/* Stores the previous finding, and returns an empty draft for the next one. */
struct overview_problem *judge_begin(struct judge *judge, enum problem_kind kind);
void judge_append(char text[OVERVIEW_SENTENCE], const char *fmt, ...) PRINTF_LIKE(2, 3);

/* REPORT begins a finding. EXPLAIN appends to its description, and ADVISE to its suggested fix. */
#define REPORT(judge, kind, ...) judge_append(judge_begin(judge, kind)->what, __VA_ARGS__)
#define EXPLAIN(judge, ...)      judge_append((judge)->draft.what, __VA_ARGS__)
#define ADVISE(judge, ...)       judge_append((judge)->draft.fix, __VA_ARGS__)

/* Returns NULL if the overview does not have the region. */
const struct overview_region *judge_find_region(const struct overview *overview, const char *name);
bool judge_has_sealed_leader(const struct overview_region *region);
/* Returns true if the region is down, has no leader, or has a sealed leader. Accepts NULL. */
bool judge_is_out_of_service(const struct overview_region *region);
/* Call this after reporting that the region is out of service. Appends the consequences for its
 * peers to the description of that problem. */
void judge_explain_effects(struct judge *judge);
void judge_explain_group_effects(struct judge *judge);
/* Counts the failover groups in which the silent region follows a primary that answers. */
uint64_t judge_count_followed_groups(const struct judge *judge);
/* Returns another member of a failover group whose primary is the silent region, or NULL. */
const char *judge_find_group_heir(const struct judge *judge);
/* Returns the report of `group` by `region`, or NULL if the region does not report as a member. */
const struct group_summary *judge_find_group(const struct overview_region *region,
                                             const struct group_summary *group);
void judge_failover_groups(struct judge *judge);

/* Gives all reports of a group the same conclusions about its majority. Call this first. */
void judge_conclude_groups(struct overview *overview);
/* In the following functions, `group` must be a result of overview_group_source. */
void judge_report_no_majority(struct judge *judge, const struct group_summary *group);
/* Ends an advice that has begun with a condition, such as "If that region is lost". */
void judge_advise_failover(struct judge *judge, const struct group_summary *group);
/* Call this after reporting that a member cannot store some secrets. */
void judge_explain_unstored(struct judge *judge, const struct group_summary *group);
void judge_recovering(struct judge *judge, const struct group_summary *group,
                      const struct group_member_summary *member);
void judge_last_takeover(struct judge *judge, const struct group_summary *group);

void judge_restarts(struct judge *judge, const struct group_summary *group);
/* Returns true if `a` is the better of two reports of one group. */
bool judge_knows_more(const struct group_summary *a, const struct group_summary *b);

/* Returns the best report of the identities' group, or NULL if no region is a member. */
const struct group_summary *judge_find_identities(const struct overview *overview);
void judge_identities(struct judge *judge);
void judge_losses(struct judge *judge);
/* `own` is the report of the node that is being evaluated. */
void judge_settings(struct judge *judge, const struct settings_report *own);
void judge_peers(struct judge *judge);
void judge_silence(struct judge *judge);

/* overview_judge_witnesses.c */
void judge_witness_silence(struct judge *judge);
void judge_witness_links(struct judge *judge);

#endif

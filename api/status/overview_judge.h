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
    struct cure_step steps[CURE_STEPS]; /* the draft's cure borrows this array */
    const char *answer;                 /* the answer for which the next steps apply, or "" */
    bool lacks_memory;
};

/* The place of a step. A NULL kind stands for the place of the finding, and is left out of the
 * step's text. A NULL region stands for the region of the finding. */
struct place {
    const char *kind, *region, *peer;
};

#define HERE                 ((struct place){NULL, NULL, NULL})
#define IN(region)           ((struct place){CURE_IN_REGION, region, NULL})
#define BETWEEN(from, to)    ((struct place){CURE_IN_REGION, from, to})
#define ON_NODE              ((struct place){CURE_ON_NODE, NULL, NULL})
#define WITH_CA_KEY          ((struct place){CURE_WITH_CA_KEY, NULL, NULL})
#define EVERYWHERE_BUT(peer) ((struct place){CURE_EVERYWHERE, "", peer})
#define NEW_MACHINE          ((struct place){CURE_NEW_MACHINE, "", NULL})

/* Stores the previous finding, and returns an empty draft for the next one. */
struct overview_problem *judge_begin(struct judge *judge, enum problem_kind kind);
void judge_append(char text[OVERVIEW_SENTENCE], const char *fmt, ...) PRINTF_LIKE(2, 3);

/* REPORT begins a finding, and EXPLAIN appends to its description. */
#define REPORT(judge, kind, ...) judge_append(judge_begin(judge, kind)->what, __VA_ARGS__)
#define EXPLAIN(judge, ...)      judge_append((judge)->draft.what, __VA_ARGS__)

/* overview_advice.c */
struct cure_step *judge_add_act(struct judge *judge, enum cure_act act, struct place place,
                                const char *fmt, ...) PRINTF_LIKE(4, 5);
/* `lead` says what the command is for. It may be "" unless the place is HERE. */
void judge_add_command(struct judge *judge, enum cure_act act, struct place place, const char *lead,
                       const char *fmt, ...) PRINTF_LIKE(5, 6);
/* The following steps apply after the answer "yes", and those behind OTHERWISE after "no". A person
 * reads only the steps, so the first step for "no" must name its condition. */
void judge_ask(struct judge *judge, const char *question, const char *subject, const char *text);
const char *judge_format(char out[CURE_TEXT], const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Adds the steps that set up a new region, or a new machine for `lost` unless that is NULL. */
void judge_advise_invitation(struct judge *judge, const char *lead,
                             const struct overview_region *lost);
void judge_advise_lag(struct judge *judge, const char *peer);

/* These macros append a step to the cure of the latest finding. */
#define ADVISE_AT(judge, place, act, ...) judge_add_act(judge, ACT_##act, place, __VA_ARGS__)
#define ADVISE(judge, act, ...)           judge_add_act(judge, ACT_##act, HERE, __VA_ARGS__)
#define RUN(judge, place, ...)            judge_add_command(judge, ACT_RUN, place, __VA_ARGS__)
#define LOOK(judge, place, ...)           judge_add_command(judge, ACT_LOOK, place, __VA_ARGS__)
/* A finding that describes the last minutes outlasts its cause by that time. */
#define ADVISE_WAIT(judge, minutes, text)                                                          \
    (ADVISE(judge, WAIT, text)->seconds = UINT64_C(60) * (minutes))
#define OTHERWISE(judge) ((judge)->answer = "no")
#define SAYING(...)      judge_format((char[CURE_TEXT]){""}, __VA_ARGS__)

/* Returns NULL if the overview does not have the region. */
const struct overview_region *judge_find_region(const struct overview *overview, const char *name);
/* Returns a region that answers and has not reached `level`, or NULL. */
const struct overview_region *judge_find_region_below(const struct overview *overview,
                                                      unsigned level);
/* Returns a region that may have replicas whose primary is in `lost`, or NULL. It prefers the
 * region that has produced the overview. */
const struct overview_region *judge_find_replicas(const struct overview *overview,
                                                  const char *lost);
bool judge_has_sealed_leader(const struct overview_region *region);
/* Returns true if judge_doubts reports the region as recovering. Only its leader decides that. */
bool judge_is_recovering(const struct overview_region *region);
/* Returns true if the region is down, has no leader, or has a sealed or stuck leader. Accepts NULL.
 */
bool judge_is_out_of_service(const struct overview_region *region);
/* Call this after reporting that the region is out of service. Appends the consequences for its
 * peers to the description of that problem. */
void judge_explain_effects(struct judge *judge);
void judge_explain_group_effects(struct judge *judge);
/* Appends the number of changes that `from` cannot send to `to`, if there are any. */
void judge_explain_waiting_changes(struct judge *judge, const char *from, const char *to);
/* Returns the region from which `region` copies its identities if that home is out of service, and
 * NULL otherwise. */
const struct overview_region *judge_find_failed_home(const struct overview *overview,
                                                     const struct overview_region *region);
/* Returns the report of `group` by `region`, or NULL if the region does not report as a member. */
const struct group_summary *judge_find_group(const struct overview_region *region,
                                             const struct group_summary *group);
void judge_failover_groups(struct judge *judge);
/* Returns true if `redoubt protect` has begun to gather into a group of the region. */
bool judge_is_gathering(const struct overview_region *region);

/* Gives all reports of a group the same conclusions about its majority. Call this first. */
void judge_conclude_groups(struct overview *overview);
/* In the following functions, `group` must be a result of overview_group_source. */
void judge_report_no_majority(struct judge *judge, const struct group_summary *group);
/* Adds the steps for the answer "no". `condition` is a text such as "If that region is lost". */
void judge_advise_failover(struct judge *judge, const struct group_summary *group,
                           const char *condition);
/* Call this after reporting that a member cannot store some secrets. */
void judge_explain_unstored(struct judge *judge, const struct group_summary *group);
void judge_recovering(struct judge *judge, const struct group_summary *group,
                      const struct group_member_summary *member);
void judge_last_takeover(struct judge *judge, const struct group_summary *group);

void judge_restarts(struct judge *judge, const struct group_summary *group);
/* Returns true if `a` is the better of two reports of one group. */
bool judge_knows_more(const struct overview_region *a_at, const struct group_summary *a,
                      const struct overview_region *b_at, const struct group_summary *b);

/* Returns the best report of the identities' group, or NULL if no region is a member. */
const struct group_summary *judge_find_identities(const struct overview *overview);
bool judge_are_identities_writable(const struct overview *overview,
                                   const struct group_summary *group);
/* Call this only if a failover group with the same members fails over by itself. */
void judge_advise_automatic_identities(struct judge *judge, const struct group_summary *identities);
void judge_identities(struct judge *judge);
void judge_doubts(struct judge *judge);
/* Adds the cure for a group that cannot fail over, because no reachable member has all its data.
 * `condition` begins the advice, for example "If they are lost". */
void judge_advise_without_copy(struct judge *judge, const char *condition);
void judge_backup(struct judge *judge);
void judge_losses(struct judge *judge);
/* `own` is the report of the node that is being evaluated. */
void judge_settings(struct judge *judge, const struct settings_report *own);
/* Evaluates one node's part in the public endpoint. */
void judge_node_endpoint(struct judge *judge, const struct overview_node *node);
/* Evaluates the public endpoint as a whole. Call it once, after all regions. */
void judge_endpoint(struct judge *judge);
/* Lists what remains to be done after the theft of a node. Call it once, after all regions. */
void judge_theft(struct judge *judge);
void judge_peers(struct judge *judge);
void judge_silence(struct judge *judge);
/* Fills in `summary`, after all problems have been found. */
void judge_summarize(struct overview *overview);

/* overview_judge_witnesses.c */
void judge_witness_silence(struct judge *judge);
void judge_witness_links(struct judge *judge);

#endif

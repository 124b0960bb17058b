/* Reads the state of a failover group in all of its members, and delivers an order to one member.
 * The operations on groups use these functions, so that they can run in any region. */
#ifndef API_ADMIN_GROUPS_GROUP_SURVEY_H
#define API_ADMIN_GROUPS_GROUP_SURVEY_H

#include "api/admin/groups/group_admission.h"
#include "api/status/group_votes.h"
#include "storage/groups/group_role.h"

#define IN_GROUP(X, flags) IN_TEXT(X, group, flags, LIMIT_GROUP_NAME)

enum {
    GROUP_POLL_MS = 25,
    GROUP_PROBE_MS = 700, /* a failover does without the members that answer more slowly */
    /* The wait for a member whose answer is indispensable. It covers an election. */
    GROUP_PATIENT_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS,
};

/* One region's records of a group. Everything lives as long as the request. */
struct member_state {
    const char *region;
    bool answers;
    Redoubt__Group *group; /* NULL if the region does not answer, or has no such group */
    Redoubt__GroupLog *log;
    Redoubt__GroupPeer *own; /* `cursor` is its highest stamp, and `names` has some pending names */
    int64_t now_ms;          /* by that region's clock */
    unsigned level;          /* 0 if its release is older than LEVEL_OF_MAJORITIES */
    /* Lists the members to which this member has paused replication, separated by commas. It may be
     * NULL. */
    const char *paused;
    const char *reaches; /* only a witness lists the members that answer its probes; may be NULL */
};

/* This struct must be the first member of task->work. */
struct group_survey {
    /* The caller sets these members. All except `name` and `timeout_ms` may be NULL. */
    const char *name;
    unsigned timeout_ms;
    const char *awaited;    /* this region gets GROUP_PATIENT_MS to answer */
    const char *skipped;    /* these regions, separated by commas, are not asked */
    bool allows_identities; /* `name` may be IDENTITY_GROUP */

    struct member_state states[LIMIT_PEERS + 1];
    size_t n;
    const Redoubt__Group *newest; /* the record with the highest epoch and configuration */

    struct peer_call *calls[LIMIT_PEERS];
    size_t n_calls;
    Redoubt__GroupOrder order;
    const char *ordered_in;
    task_fn *then;
};

/* Asks the members in parallel, or all trusted peers if this region is not a member. The task fails
 * if no region that answers has the group. */
MUSTCHECK enum errc group_survey_run(struct task *task, task_fn *then);
/* Returns a call that asks one region for its records of the group `name`. See task_call_new. */
struct peer_call *group_state_call_new(struct task *task, const char *region, const char *name,
                                       unsigned timeout_ms);
/* Never returns NULL. A region that was not asked appears as one that does not answer. */
const struct member_state *group_survey_state(const struct group_survey *survey,
                                              const char *region);
/* Returns the highest epoch that any region is known to have promised. */
Redoubt__GroupEpoch *group_survey_promised(const struct group_survey *survey);
/* Returns true if the region answers, is the primary, and no region knows of a higher epoch. */
bool group_survey_is_led_by(const struct group_survey *survey, const char *region);
/* Returns true if the primary answers, but has lost its connection to `region`. */
bool group_survey_is_cut_off(const struct member_state *primary, const char *region);
/* Counts the voters that answer. If `primary` is not NULL, they must also answer that member. */
struct group_votes group_survey_votes(const struct group_survey *survey,
                                      const struct member_state *primary);
/* Returns why the primary's last switchover has ended without effect, or NULL. */
const char *group_survey_handover_failure(const struct group_survey *survey);

/* Commits `order` in `region`, which may be this region, and notifies the other members. An error
 * fails the task. The parts of `order` must live as long as the request. */
MUSTCHECK enum errc group_order_send(struct task *task, const char *region,
                                     const Redoubt__GroupOrder *order, task_fn *then);

/* --- Calls between regions --- */

/* Returns true if the request's `region` names another region, and does not come from a peer. */
bool group_is_for_peer(const struct task *task);
/* The `check` of an operation that is passed on to the peer in the request's `region`. */
task_fn group_check_region;
/* Works like group_check_region, and also checks the form of the request's `account`. */
task_fn group_check_account;
/* Passes a read on to that peer, and answers with its response. */
task_fn group_relay_read;
/* Sends a change to a trusted peer, and never repeats it. `then` must call group_call_outcome. */
MUSTCHECK enum errc group_call_once(struct task *task, const char *region, const struct op *op,
                                    const void *in, task_fn *then);
/* Returns OK if the call has succeeded, and otherwise the other region's error. */
MUSTCHECK enum errc group_call_outcome(struct task *task, const struct peer_call *call);
/* Answers with the response to task->call. */
task_fn group_relay_answer;
/* Decodes a successful response into the zeroed struct *ret. */
MUSTCHECK bool group_call_read(struct task *task, const struct peer_call *call,
                               const struct shape *shape, void *ret);

/* Reads this region's groups into the request's arena. *ret is NULL if there are none. */
MUSTCHECK enum errc group_read_all(struct task *task, Redoubt__Groups **ret);

#endif

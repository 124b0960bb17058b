/* Reads the state of a failover group in all of its members, and delivers an order to one member.
 * The operations on groups use these functions, so that they can run in any region. */
#ifndef API_ADMIN_GROUP_SURVEY_H
#define API_ADMIN_GROUP_SURVEY_H

#include "api/admin/admin.h"
#include "storage/group_role.h"

#define IN_GROUP(X, flags) IN_TEXT(X, group, flags, LIMIT_GROUP_NAME)
/* A request to another region names the administrator in `caller`. `principal` is the calling
 * region, which a follower sets when it forwards the request to its leader. */
#define IN_CALLER(X)                                                                               \
    IN_TEXT(X, caller, F_NONE, GROUP_CALLER_MAX) IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)

enum {
    GROUP_CALLER_MAX = 2048, /* the longest ARN that IAM allows */
    GROUP_PROBE_MS = 700,    /* a failover does without the members that answer more slowly */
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
};

/* This struct must be the first member of task->work. */
struct group_survey {
    /* The caller sets these members. All except `name` and `timeout_ms` may be NULL. */
    const char *name;
    unsigned timeout_ms;
    const char *awaited; /* this region gets GROUP_PATIENT_MS to answer */
    const char *skipped; /* these regions, separated by commas, are not asked */

    struct member_state states[LIMIT_PEERS + 1];
    size_t n;
    const Redoubt__Group *newest; /* the record with the highest epoch and configuration */

    struct peer_call *calls[LIMIT_PEERS];
    size_t n_calls;
    task_fn *then;
};

/* Asks the members in parallel, or all trusted peers if this region is not a member. The task fails
 * if no region that answers has the group. */
MUSTCHECK enum errc group_survey_run(struct task *task, task_fn *then);
/* Never returns NULL. A region that was not asked appears as one that does not answer. */
const struct member_state *group_survey_state(const struct group_survey *survey,
                                              const char *region);
/* Returns the highest epoch that any region is known to have promised. */
Redoubt__GroupEpoch *group_survey_promised(const struct group_survey *survey);
/* Returns true if the region answers, is the primary, and no region knows of a higher epoch. */
bool group_survey_is_led_by(const struct group_survey *survey, const char *region);

/* Commits `order` in `region`, which may be this region. An error fails the task. */
MUSTCHECK enum errc group_order_send(struct task *task, const char *region,
                                     const Redoubt__GroupOrder *order, task_fn *then);

/* --- Calls between regions --- */

/* Returns true for a peer that may be a member of this region's groups. */
bool group_trusts(const struct service *service, const char *region);
/* Returns an error unless group_trusts the region. */
MUSTCHECK enum errc group_require_trust(struct task *task, const char *region);
/* Sends a change to another region, and never repeats it. `then` finds the outcome in task->call.
 */
MUSTCHECK enum errc group_call_once(struct task *task, const char *region, const struct op *op,
                                    const void *in, task_fn *then);
/* Returns the ARN of a signed caller, or the user at the socket. */
const char *group_caller(struct task *task);
/* Makes the audit record of a peer's request name that region and the administrator. */
MUSTCHECK enum errc group_admit_peer(struct task *task, const char **principal, const char *caller);
/* Returns OK if the call has succeeded, and otherwise the other region's error. */
MUSTCHECK enum errc group_call_outcome(struct task *task, const struct peer_call *call);
/* Answers with the response to task->call. */
task_fn group_relay_answer;
/* Decodes a successful response into the zeroed struct *ret. */
MUSTCHECK bool group_call_read(struct task *task, const struct peer_call *call,
                               const struct shape *shape, void *ret);
/* These functions convert between a message and hexadecimal text, in the request's arena. They
 * return NULL on failure. */
const char *group_pack(struct task *task, const ProtobufCMessage *message);
void *group_unpack(struct task *task, const ProtobufCMessageDescriptor *type, const char *text);
/* Returns true if a configuration from another region has all the texts that readers expect. */
bool group_config_is_readable(const Redoubt__GroupConfig *config);

/* Reads this region's groups into the request's arena. *ret is NULL if there are none. */
MUSTCHECK enum errc group_read_all(struct task *task, Redoubt__Groups **ret);

#endif

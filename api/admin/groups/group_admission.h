/* Checks an administrator's permissions in all regions that an operation on failover groups
 * concerns. Call these functions from an operation's `check`.
 *
 * The members of a group share their identities, so the region that has verified the signature
 * evaluates the policies for all of them. Each region has its own `[api] administrators`, so a
 * region that is asked for a change checks the caller's account itself. */
#ifndef API_ADMIN_GROUPS_GROUP_ADMISSION_H
#define API_ADMIN_GROUPS_GROUP_ADMISSION_H

#include "api/admin/admin.h"

/* A request to another region names the administrator in `caller`. `principal` is the calling
 * region, which a follower sets when it forwards the request to its leader. */
#define IN_CALLER(X)                                                                               \
    IN_TEXT(X, caller, F_NONE, GROUP_CALLER_MAX) IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)

enum { GROUP_CALLER_MAX = 2048 }; /* the longest ARN that IAM allows */

/* Returns an error unless the region shares our identities, as every member must. */
MUSTCHECK enum errc group_require_trust(struct task *task, const char *region);

/* Refuses a signed request that the policies would refuse if it were signed for a member of
 * `group`, or for one of the comma-separated `regions`. If this region has no such group, every
 * trusted peer counts as a member. `group` may be NULL. */
MUSTCHECK enum errc group_authorize(struct task *task, const char *group, const char *regions);
/* Works like group_authorize, for every region that shares this region's identities. */
MUSTCHECK enum errc group_authorize_everywhere(struct task *task);

/* Returns the ARN of a signed caller, or the user at the socket. */
const char *group_caller(struct task *task);
/* Makes the audit record of a peer's request name that region and the administrator, and refuses a
 * region that is not trusted. The request must have the members of IN_CALLER. */
task_fn group_admit_peer;
/* Calls group_admit_peer, and also refuses an administrator whose account does not administer this
 * region. */
task_fn group_admit_caller;

#endif

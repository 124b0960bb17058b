/* What the operations share that give out temporary credentials: the role and whom it trusts, what
 * narrows the session, its tags, and the credentials as a reply tells them.
 *
 * Everything returned lives in the request's arena. Worker threads. */
#ifndef API_STS_STS_SESSION_H
#define API_STS_STS_SESSION_H

#include "api/access/session.h"
#include "api/operations/op.h"
#include "api/sts/sts_shapes.h"
#include "model/policy_request.h"

/* Who wants to become a role, as its trust policy sees them. Borrows. */
struct sts_asker {
    struct policy_principal principal;
    const struct policy_key *keys;
    size_t n_keys;
    bool must_be_named; /* an Allow for everybody does not admit this service */
};

/* *ret NULL: there is no such role. The session becomes one of it. */
MUSTCHECK enum errc sts_find_role(struct op_context *context, const char *arn,
                                  const Redoubt__Role **ret, Redoubt__Session *session);
/* The role's trust policy alone. False without memory, too: then the arena has failed. */
MUSTCHECK bool sts_role_admits(struct op_context *context, const Redoubt__Role *role,
                               const struct sts_asker *asker, const char *action);

/* Policies that narrow the session; managed ones are AWS's or of `account`, the session's.
 * ERR_IAM_MALFORMED_POLICY; ERR_VALIDATION: too many, or one that is not there. */
MUSTCHECK enum errc sts_narrow(struct op_context *context, const char *account, const char *policy,
                               const struct shape_list *policy_arns, Redoubt__Session *session);
/* For a session of a role: its seconds, where `asked` is absent an hour. ERR_VALIDATION: more than
 * the role allows, or than a role gets that assumes it. */
MUSTCHECK enum errc sts_role_seconds(struct op_context *context, const Redoubt__Role *role,
                                     struct opt_int asked, int64_t *ret);
/* For a session of the caller, or of somebody for whom the caller vouches: where `asked` is absent
 * 12 hours. A root gets one hour at most, without an error, as at the service. */
int64_t sts_own_seconds(const struct op_context *context, struct opt_int asked);

/* Makes the session one of the caller, who must have signed with a permanent access key. The
 * session works only while that key does. */
MUSTCHECK enum errc sts_bind_to_key(struct op_context *context, Redoubt__Session *session);

/* What every reply has. */
struct sts_issued {
    struct sts_credentials credentials;
    struct opt_int packed; /* absent: nothing narrows the session, and it has no tags */
};
/* Nobody has a device for a second factor here, so none can be right. ERR_ACCESS_DENIED. */
MUSTCHECK enum errc sts_check_factor(struct op_context *context, const char *device,
                                     const char *code);
/* Issues a session that lasts for `seconds` from now. Returns the errors of session_seal. Returns
 * ERR_UNAVAILABLE if a majority of the regions may lack the latest change of the session's role. */
MUSTCHECK enum errc sts_issue(struct op_context *context, Redoubt__Session *session,
                              int64_t seconds, struct sts_issued **ret);
struct sts_assumed_role_user *sts_assumed(struct op_context *context, const Redoubt__Role *role,
                                          const char *session_name);

#endif

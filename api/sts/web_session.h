/* Gives the console's sign-in the decision of AssumeRoleWithWebIdentity, in whose file the function
 * is defined. Worker threads. */
#ifndef API_STS_WEB_SESSION_H
#define API_STS_WEB_SESSION_H

#include "api/access/web_identity.h"
#include "api/sts/sts_session.h"

/* The arguments for sts_issue. The session borrows from the request's arena. */
struct web_session {
    Redoubt__Session session;
    int64_t seconds; /* the role's MaxSessionDuration */
};

/* ERR_ACCESS_DENIED: the role does not exist, or its trust policy or the token excludes it. */
MUSTCHECK enum errc web_session_prepare(const struct op_context *outer,
                                        const struct web_identity *identity, const char *role_arn,
                                        const char *name, struct web_session *ret);

#endif

/* What one policy says of one request (docs/reference/aws.md 8.4). Pure, any thread; microseconds.
 */
#ifndef MODEL_POLICY_EVALUATE_H
#define MODEL_POLICY_EVALUATE_H

#include "model/policy_request.h"

/* By what an Allow means the caller, the strongest last: what it is worth depends on it. */
enum policy_grant {
    GRANT_NONE,
    GRANT_ACCOUNT, /* its account, which has a say of its own */
    GRANT_ROLE,    /* its role, or the user who vouches for it */
    GRANT_DIRECT,  /* itself, or everybody; any Allow of a policy without principals */
};

struct policy_verdict {
    bool denies; /* some Deny is about the request, whatever else */
    enum policy_grant grant;
};

/* How the statement means the caller; GRANT_NONE: not at all. */
enum policy_grant policy_statement_grant(const struct policy *policy,
                                         const struct policy_statement *statement,
                                         const struct policy_principal *caller);
bool policy_statement_is_about(const struct policy_statement *statement, const char *action);

/* The statement is about the request: what it says, it says of it. */
bool policy_statement_speaks(const struct policy *policy, const struct policy_statement *statement,
                             const struct policy_request *request);

/* Tells the keys that the request lacks and the statement asks for, if it is about such a request:
 * by conditions and by variables, a key perhaps more than once. */
void policy_statement_lacks(const struct policy *policy, const struct policy_statement *statement,
                            const struct policy_request *request, policy_lacks_fn *tell, void *arg);

struct policy_verdict policy_evaluate(const struct policy *policy,
                                      const struct policy_request *request);

/* Returns true if a Deny applies to `request` and not to `other`. If the two differ only in an ARN,
 * that Deny names the ARN of `request`. A Deny that names only its exceptions applies to both. */
bool policy_singles_out(const struct policy *policy, const struct policy_request *request,
                        const struct policy_request *other);

#endif

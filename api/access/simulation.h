/* What policies would decide of a request that nobody makes, and which statements make it so: by
 * model/access.h, as real requests are decided. Everything lives in the request's arena. Worker
 * threads. */
#ifndef API_ACCESS_SIMULATION_H
#define API_ACCESS_SIMULATION_H

#include "api/access/authorize.h"
#include "model/access.h"

/* One that has a say. Borrowed. */
struct simulated_policy {
    const struct policy *policy;
    const char *document;
    enum access_source source;
    const char *name;       /* a managed one: its ARN */
    const char *owner_kind; /* "user", "group" or "role", whose own it is; NULL: nobody's */
    const char *owner;
};

struct simulation {
    struct op_context *context; /* its caller is the one who would ask */
    const char *role_arn;       /* of the role whose session would ask; NULL: none would */
    struct simulated_policy *policies;
    size_t n;
    size_t room;
    bool is_ready; /* `sums` has them all */
    struct access_policies sums;
};

/* The user, role or root of an account that `arn` names, as it would sign a request, and its entry
 * (NULL: a root). ERR_INVALID_PARAMETER: `arn` names no such thing; ERR_RESOURCE_NOT_FOUND. */
MUSTCHECK enum errc simulation_caller(struct op_context *context, const char *arn,
                                      struct caller *ret,
                                      const Redoubt__DirectoryEntry **ret_entry);

/* Of the same source but ACCESS_BY_IDENTITY only the last one counts. */
MUSTCHECK enum errc simulation_add(struct simulation *simulation,
                                   const struct simulated_policy *policy);
/* All that binds a user, with its groups', or a role; or what a group has. */
MUSTCHECK enum errc simulation_add_entry(struct simulation *simulation,
                                         const Redoubt__DirectoryEntry *entry);

struct simulated {
    struct access_decision decision;
    struct policy_principal caller;
    /* If an administrative operation is refused for another action than its own, this is the
     * request for that action (api/access/admin_access.h). */
    struct policy_request request;
    const char *rule; /* a sentence that explains such a refusal; NULL: there is none */
    bool is_guest;    /* the action is refused because the account does not administer the region */
};

MUSTCHECK enum errc simulation_decide(struct simulation *simulation,
                                      const struct access_question *question,
                                      struct simulated *ret);
/* The policy has a say: it is not replaced by a later one. */
bool simulation_counts(const struct simulation *simulation, const struct simulated_policy *policy);

#endif

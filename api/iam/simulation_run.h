/* The request, the reply and the working state of a policy simulation. Everything lives in the
 * request's arena. Worker threads; see iam_directory.h. */
#ifndef API_IAM_SIMULATION_RUN_H
#define API_IAM_SIMULATION_RUN_H

#include "api/access/simulation.h"

struct context_entry {
    const char *name;
    const char *type;
    struct str_list values;
};

struct simulation_asked {
    const char *source; /* the ARN of a user, group or role */
    struct str_list policies;
    struct str_list boundaries;
    struct str_list actions;
    struct str_list resources;
    const char *resource_policy;
    const char *owner;
    const char *caller;
    struct shape_list entries;
    struct opt_int max_items;
    const char *marker;
    struct opt_bool refused;
};

struct position {
    struct opt_int line;
    struct opt_int column;
};

struct matched {
    const char *policy;
    const char *type;
    void *start;
    void *end;
};

struct boundary_detail {
    struct opt_bool allows;
};

/* The result for one action, or for one action and one resource. */
struct evaluation {
    const char *action;
    const char *resource;
    const char *decision;
    struct shape_list matched;
    struct str_list missing;
    void *boundary;
    struct text_map details;
    struct shape_list specific;
};

struct simulation_run {
    const struct simulation_asked *in;
    struct op_context context; /* a copy of the request's context, with the simulated caller */
    struct caller caller;
    struct simulation simulation;
    const char *owner; /* the default account for resource ARNs that name no account */
    struct policy_key *keys;
    const struct policy
        *resource_policies[POLICY_OF_IDENTITY]; /* indexed by policy_use; parsed on demand */
    /* The number of policies, not counting the resource policy. */
    size_t n_policies;
    struct arena *arena;
};

/* Parses a policy, or fails with ERR_INVALID_INPUT and a message that names `member`. */
MUSTCHECK enum errc simulation_read_policy(struct simulation_run *run, enum policy_use use,
                                           const char *member, const char *document,
                                           const struct policy **ret);
/* Evaluates one action for all resources. */
MUSTCHECK enum errc simulation_evaluate(struct simulation_run *run, const char *action,
                                        struct evaluation *out);

#endif

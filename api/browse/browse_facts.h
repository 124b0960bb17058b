/* Derives what BrowseSecrets says about one secret, as far as the caller may know it. The states of
 * replicas come from the code of DescribeSecret, so the two always agree. Worker threads. */
#ifndef API_BROWSE_BROWSE_FACTS_H
#define API_BROWSE_BROWSE_FACTS_H

#include "api/browse/browse_rights.h"
#include "api/secretsmanager/op_shapes.h"
#include "storage/groups/groups.h"

/* X(symbol, name): a state is a filter and a member of Counts. A secret can be in several. */
#define BROWSE_STATES(X)                                                                           \
    X(ALL, "All")                                                                                  \
    X(FAILING, "Failing")                                                                          \
    X(REPLICA_FAILED, "ReplicaFailed")                                                             \
    X(ROTATION_FAILING, "RotationFailing")                                                         \
    X(UNCHECKED, "Unchecked")                                                                      \
    X(ROTATING, "Rotating")                                                                        \
    X(REPLICATED, "Replicated")                                                                    \
    X(REPLICA, "Replica")                                                                          \
    X(DELETED, "Deleted")                                                                          \
    X(AT_RISK, "AtRisk")

enum browse_state {
#define X(symbol, name) BROWSE_##symbol,
    BROWSE_STATES(X)
#undef X
        BROWSE_N_STATES
};

struct browse_facts {
    bool is_visible; /* if false, no other member is set */
    bool is_in[BROWSE_N_STATES];
    const char *group;    /* the failover group's name, borrowed from the groups, or NULL */
    const char *rotation; /* a static name of the rotation's state, or NULL if there is none */
    bool hides_replicas;  /* the caller may not see the states of the secret's replicas */
    bool has_pending_replica;
    /* Only the members primary_region, replication and account_replicas are set. */
    struct op_summary described;
};

/* `groups` may be NULL. `links` are the secret's. The texts of ret->described are in
 * context->arena. */
MUSTCHECK enum errc browse_facts_of(struct op_context *context, const struct browse_rights *rights,
                                    const Redoubt__Groups *groups, const Redoubt__Secret *secret,
                                    const struct view_links *links, struct browse_facts *ret);

#endif

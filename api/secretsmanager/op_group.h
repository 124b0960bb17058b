/* Adapts the operations to the secrets of failover groups (replication/GROUPS.md). A member answers
 * as the region that the request is signed for would, but encrypts with its own keys.
 *
 * The results live in the request's arena. These functions run on worker threads. */
#ifndef API_SECRETSMANAGER_OP_GROUP_H
#define API_SECRETSMANAGER_OP_GROUP_H

#include "api/secretsmanager/op_support.h"
#include "storage/groups/group_role.h"

/* Returns true if this region answers on behalf of another member. */
bool op_is_for_other_member(const struct op_context *context);

/* Returns the group of the name, or NULL if the name's secret behaves as if there were no group.
 * `secret` has that name, or is NULL. `groups` may be NULL. */
const Redoubt__Group *op_group_in(const struct op_context *context, const Redoubt__Groups *groups,
                                  const char *name, const Redoubt__Secret *secret);

/* Checks that this region can answer for the region of the ARN and for the signing region.
 * ERR_RESOURCE_NOT_FOUND: the ARN's region is not a member of the name's group.
 * ERR_REGION_UNREACHABLE: only the signing region knows whether the secret exists. */
MUSTCHECK enum errc op_group_check_id(struct op_context *context, const struct secret_id *id);

/* Replaces the secret's KmsKeyId in *key by the secret's key in the signing region. */
MUSTCHECK enum errc op_group_shown_key(struct op_context *context, const Redoubt__Secret *secret,
                                       const char **key);

/* Translates *key, which the caller named in the signing region, into this region's key. NULL is
 * the default key. `secret` is NULL for a new secret, and `targets` are the replicas that the same
 * request adds. ERR_INVALID_PARAMETER: this region has no corresponding key. */
MUSTCHECK enum errc op_group_local_key(struct op_context *context, const char *name,
                                       const Redoubt__Secret *secret,
                                       Redoubt__ReplicaTarget *const *targets, size_t n_targets,
                                       const char **key);

/* Sets context->local_in to a copy of the request `in` whose KmsKeyId is `key`, unless that is
 * NULL, or the key of every member. */
MUSTCHECK enum errc op_group_note_local_key(struct op_context *context, const void *in,
                                            const char *key);

/* In a group with fixed regions, turns the keys that `targets` name for members into guards, if the
 * group owns them. The caller needs the right to replicate under each. `secret` may be NULL. */
MUSTCHECK enum errc op_group_find_guards(struct op_context *context, const Redoubt__SecretRef *ref,
                                         const Redoubt__Secret *secret,
                                         Redoubt__ReplicaTarget *const *targets, size_t n);

/* Sets PrimaryRegion and ReplicationStatus if the secret belongs to a group or has replicas.
 * `links` are the secret's. */
MUSTCHECK enum errc op_describe_regions(struct op_context *context, const Redoubt__Secret *secret,
                                        const struct view_links *links, struct op_summary *out);

/* The change that a request makes to the replicas of a secret. */
struct op_replica_change {
    const char *name;
    const Redoubt__Secret *secret; /* NULL if the request creates the secret */
    const char *kms_key_id;        /* the key that the request names in the signing region */
    Redoubt__ReplicaTarget *const *added;
    size_t n_added;
    char *const *removed;
    size_t n_removed;
};

/* Checks the caller's permissions on the keys that the other members derive from the change's
 * `kms_key_id`. *ret_is_grouped tells whether the secret is in a group at all. */
MUSTCHECK enum errc op_group_check_keys(struct op_context *context, const Redoubt__SecretRef *ref,
                                        const struct op_replica_change *change,
                                        bool *ret_is_grouped);

/* Sets command->made to the ReplicationStatus that a group's secret has after the change. The
 * command's result lists only links, and the reply is built without a view of the state. */
MUSTCHECK enum errc op_group_plan_reply(struct op_context *context,
                                        const struct op_replica_change *change,
                                        struct op_command *command);

/* This op_reply_fn extends op_changed_reply for the operations that call op_group_plan_reply. */
enum errc op_replicas_reply(struct op_context *context, const void *in,
                            const Redoubt__Result *result, void *out);

#endif

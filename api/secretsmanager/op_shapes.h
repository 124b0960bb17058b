/* Shapes that several Secrets Manager operations share, such as replica regions and a secret's
 * metadata. Constant tables and pure predicates; any thread. */
#ifndef API_SECRETSMANAGER_OP_SHAPES_H
#define API_SECRETSMANAGER_OP_SHAPES_H

#include "api/operations/op.h"
#include "base/limits.h"

#define OP_REPLICA_REGION(X)                                                                       \
    X(STR, region, "Region", F_NONE, 1, LIMIT_REGION_NAME, &op_region_rule)                        \
    X(STR, kms_key_id, "KmsKeyId", F_NONE, 0, LIMIT_KMS_KEY_ID, NULL)

#define OP_REPLICATION_STATUS(X)                                                                   \
    OP_PLAIN(X, STR, region, "Region")                                                             \
    OP_PLAIN(X, STR, kms_key_id, "KmsKeyId")                                                       \
    OP_PLAIN(X, STR, status, "Status")                                                             \
    OP_PLAIN(X, STR, message, "StatusMessage")                                                     \
    OP_PLAIN(X, TIME, last_accessed, "LastAccessedDate")

#define OP_ARN(X)        OP_PLAIN(X, STR, arn, "ARN")
#define OP_NAME(X)       OP_PLAIN(X, STR, name, "Name")
#define OP_VERSION_ID(X) OP_PLAIN(X, STR, version_id, "VersionId")
#define OP_STAGES(X)     OP_PLAIN(X, STRS, stages, "VersionStages")
#define OP_REPLICATION(X)                                                                          \
    OP_OF(X, LIST, replication, "ReplicationStatus", op_replication_status_shape)
/* A secret's own policy is called "default". */
#define OP_POLICY_NAME(X)     X(STR, policy_name, "PolicyName", F_NONE, 1, 64, &op_policy_name_rule)
#define OP_POLICY_NAME_OUT(X) OP_PLAIN(X, STR, policy_name, "PolicyName")

#define OP_POLICY_DEFAULT     "default"

/* The ARN of a copy in another account. */
#define OP_COPY_ARN(X)        X(STR, copy_arn, "CrossAccountReplicaARN", F_REQ, 20, LIMIT_SECRET_ID, NULL)
#define OP_COPY_ARN_OUT(X)    OP_PLAIN(X, STR, copy_arn, "CrossAccountReplicaARN")
#define OP_ACCOUNT_PRIMARY(X)                                                                      \
    OP_PLAIN(X, STR, arn, "PrimarySecretARN")                                                      \
    OP_PLAIN(X, STR, status, "ReplicationStatus")                                                  \
    OP_PLAIN(X, STR, message, "StatusMessage")
#define OP_ACCOUNT_REPLICA(X)                                                                      \
    OP_PLAIN(X, STR, arn, "ReplicaSecretARN")                                                      \
    OP_PLAIN(X, STR, role, "ReplicationRoleARN")                                                   \
    OP_PLAIN(X, STR, status, "ReplicationStatus")                                                  \
    OP_PLAIN(X, STR, message, "StatusMessage")

/* The reply of an operation that changes a secret; op_changed_reply() fills it. OP_CHANGED(LIST)
 * defines the operation's `out_shape` with the members in LIST. */
struct op_changed {
    const char *arn;
    const char *name;
    const char *version_id;
    struct str_list stages;
    struct opt_int deletion;
    struct shape_list replication;
    const char *policy_name; /* taken from op_context.made */
};
#define OP_FIELD_CHANGED(...) OP_FIELD(struct op_changed, __VA_ARGS__)
#define OP_CHANGED(LIST)      OP_SHAPE(out, struct op_changed, OP_FIELD_CHANGED, LIST)

#define OP_ROTATION_RULES(X)                                                                       \
    X(INT, days, "AutomaticallyAfterDays", F_NONE, 1, LIMIT_ROTATION_DAYS, NULL)                   \
    X(STR, duration, "Duration", F_NONE, 2, 3, &op_duration_rule)                                  \
    X(STR, expression, "ScheduleExpression", F_NONE, 1, LIMIT_SCHEDULE, &op_expression_rule)

/* Metadata of managed external secrets. */
#define OP_EXTERNAL_METADATA(X)                                                                    \
    X(STR, key, "Key", F_NONE, 1, LIMIT_EXTERNAL_KEY, NULL)                                        \
    X(STR, value, "Value", F_NONE, 1, LIMIT_EXTERNAL_VALUE, NULL)

/* The metadata of a secret, filled in by op_summary(). `stages_wire` is the name of the one member
 * that DescribeSecret and ListSecrets call differently. */
#define OP_SUMMARY(X, stages_wire)                                                                 \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_PLAIN(X, STR, type, "Type")                                                                 \
    OP_PLAIN(X, STR, description, "Description")                                                   \
    OP_PLAIN(X, STR, kms_key_id, "KmsKeyId")                                                       \
    OP_PLAIN(X, BOOL, rotation_enabled, "RotationEnabled")                                         \
    OP_PLAIN(X, STR, function_arn, "RotationLambdaARN")                                            \
    OP_OF(X, STRUCT, rules, "RotationRules", op_rotation_rules_shape)                              \
    OP_OF(X, LIST, external_metadata, "ExternalSecretRotationMetadata",                            \
          op_external_metadata_shape)                                                              \
    OP_PLAIN(X, STR, external_role_arn, "ExternalSecretRotationRoleArn")                           \
    OP_PLAIN(X, TIME, rotated, "LastRotatedDate")                                                  \
    OP_PLAIN(X, TIME, changed, "LastChangedDate")                                                  \
    OP_PLAIN(X, TIME, accessed, "LastAccessedDate")                                                \
    OP_PLAIN(X, TIME, deleted, "DeletedDate")                                                      \
    OP_PLAIN(X, TIME, next_rotation, "NextRotationDate")                                           \
    OP_OF(X, LIST, tags, "Tags", op_tag_shape)                                                     \
    OP_PLAIN(X, STAGES, stages, stages_wire)                                                       \
    OP_PLAIN(X, STR, owning_service, "OwningService")                                              \
    OP_PLAIN(X, TIME, created, "CreatedDate")                                                      \
    OP_PLAIN(X, STR, primary_region, "PrimaryRegion")
#define OP_SUMMARY_DESCRIBED(X)                                                                    \
    OP_SUMMARY(X, "VersionIdsToStages")                                                            \
    OP_REPLICATION(X)                                                                              \
    OP_OF(X, STRUCT, account_primary, "CrossAccountPrimary", op_account_primary_shape)             \
    OP_OF(X, LIST, account_replicas, "CrossAccountReplicas", op_account_replica_shape)
#define OP_SUMMARY_LISTED(X) OP_SUMMARY(X, "SecretVersionsToStages")

DECLARE_SHAPE_STRUCT(op_rotation_rules, OP_ROTATION_RULES)
DECLARE_SHAPE_STRUCT(op_external_metadata, OP_EXTERNAL_METADATA)
DECLARE_SHAPE_STRUCT(op_summary, OP_SUMMARY_DESCRIBED)
DECLARE_SHAPE_STRUCT(op_account_primary, OP_ACCOUNT_PRIMARY)
DECLARE_SHAPE_STRUCT(op_account_replica, OP_ACCOUNT_REPLICA)
DECLARE_SHAPE_STRUCT(op_replica_region, OP_REPLICA_REGION)
DECLARE_SHAPE_STRUCT(op_replication_status, OP_REPLICATION_STATUS)

extern const struct shape op_rotation_rules_shape;
extern const struct shape op_external_metadata_shape;
/* Two shapes of struct op_summary: for DescribeSecret, and for an entry of ListSecrets. */
extern const struct shape op_summary_shape;
extern const struct shape op_summary_listed_shape;
extern const struct shape op_replica_region_shape;
extern const struct shape op_replication_status_shape;
extern const struct shape op_account_primary_shape;
extern const struct shape op_account_replica_shape;

extern const struct str_rule op_region_rule;
extern const struct str_rule op_duration_rule;
extern const struct str_rule op_expression_rule;
extern const struct str_rule op_policy_name_rule;
extern const struct str_rule op_stage_rule;
extern const struct str_rule op_tag_key_rule;

#define OP_SECRET_ID(X) X(STR, secret_id, "SecretId", F_REQ | F_SECRET_ID, 1, LIMIT_SECRET_ID, NULL)

#define OP_POLICY(X)    X(STR, policy, "ResourcePolicy", F_REQ | F_POLICY_QUOTA, 1, LIMIT_POLICY, NULL)

/* The two forms of a secret value. op_value_pick() checks that at most one of them is given. */
#define OP_VALUE(X)                                                                                \
    X(BLOB, binary, "SecretBinary", F_VALUE_QUOTA, 1, LIMIT_VALUE, NULL)                           \
    X(SECRET, string, "SecretString", F_VALUE_QUOTA, 1, LIMIT_VALUE, NULL)

#endif

/* Members that operations of KMS share. Constant tables; any thread. */
#ifndef API_KMS_OP_KMS_SHAPES_H
#define API_KMS_OP_KMS_SHAPES_H

#include "api/operations/op.h"
#include "base/limits.h"

/* The key, by any of its names, whoever's it is; or one of the own account, by id or ARN only. */
#define KMS_KEY(X) X(STR, key_id, "KeyId", F_REQ | F_KEY | F_ACROSS, 1, LIMIT_KMS_KEY_ID, NULL)
#define KMS_KEY_ITSELF(X)                                                                          \
    X(STR, key_id, "KeyId", F_REQ | F_KEY | F_NO_ALIAS, 1, LIMIT_KMS_KEY_ID, NULL)

#define KMS_ALIAS(X, flags)                                                                        \
    X(STR, alias, "AliasName", F_REQ | (flags), 1, LIMIT_ALIAS, &kms_alias_rule)
#define KMS_ALIAS_TARGET(X) X(STR, key_id, "TargetKeyId", F_REQ | F_KEY, 1, LIMIT_KMS_KEY_ID, NULL)
#define KMS_GRANT_TOKENS(X)                                                                        \
    X(STRS, grant_tokens, "GrantTokens", F_NONE, 0, 10, &kms_grant_token_rule)
/* What every use of a key has besides. */
#define KMS_USE(X)                                                                                 \
    KMS_GRANT_TOKENS(X)                                                                            \
    OP_PLAIN(X, BOOL, dry_run, "DryRun")
#define KMS_CONTEXT(X)                 OP_PLAIN(X, TEXTS, context, "EncryptionContext")
#define KMS_ALGORITHM(X, member, wire) OP_OF(X, STR, member, wire, kms_algorithm_rule)
/* The enclave that alone shall read the answer, which would have to be sealed to it. */
#define KMS_RECIPIENT(X)               SHAPE_REFUSED(X, recipient, "Recipient")
/* Which part of the request a dry run leaves out. */
#define KMS_DRY_RUN_MODIFIERS(X)       SHAPE_REFUSED(X, dry_run_modifiers, "DryRunModifiers")
#define KMS_POLICY_NAME(X)             X(STR, policy_name, "PolicyName", F_NONE, 1, 128, &kms_policy_name_rule)
#define KMS_POLICY(X, flags)                                                                       \
    X(STR, policy, "Policy", flags, 1, 131072, &kms_policy_rule)                                   \
    OP_PLAIN(X, BOOL, bypass, "BypassPolicyLockoutSafetyCheck")

#define KMS_PAGE(X)                                                                                \
    X(INT, limit, "Limit", F_NONE, 1, 1000, NULL)                                                  \
    X(STR, marker, "Marker", F_NONE, 1, 1024, &kms_marker_rule)
#define KMS_PAGE_OUT(X)                                                                            \
    OP_PLAIN(X, STR, next_marker, "NextMarker")                                                    \
    OP_PLAIN(X, BOOL, truncated, "Truncated")

#define KMS_TAG(X)                                                                                 \
    X(STR, key, "TagKey", F_REQ, 1, LIMIT_TAG_KEY, NULL)                                           \
    X(STR, value, "TagValue", F_REQ, 0, LIMIT_TAG_VALUE, NULL)

#define KMS_RELATED_KEY(X)                                                                         \
    OP_PLAIN(X, STR, arn, "Arn")                                                                   \
    OP_PLAIN(X, STR, region, "Region")
#define KMS_RELATED_KEYS(X)                                                                        \
    OP_PLAIN(X, STR, type, "MultiRegionKeyType")                                                   \
    OP_OF(X, STRUCT, primary, "PrimaryKey", kms_related_key_shape)                                 \
    OP_OF(X, LIST, replicas, "ReplicaKeys", kms_related_key_shape)

#define KMS_KEY_METADATA(X)                                                                        \
    OP_PLAIN(X, STR, account, "AWSAccountId")                                                      \
    X(STR, key_id, "KeyId", F_REQ, 0, SHAPE_NO_MAX, NULL)                                          \
    OP_PLAIN(X, STR, arn, "Arn")                                                                   \
    OP_PLAIN(X, TIME, created, "CreationDate")                                                     \
    OP_PLAIN(X, BOOL, enabled, "Enabled")                                                          \
    OP_PLAIN(X, STR, description, "Description")                                                   \
    OP_PLAIN(X, STR, usage, "KeyUsage")                                                            \
    OP_PLAIN(X, STR, state, "KeyState")                                                            \
    OP_PLAIN(X, TIME, deletion, "DeletionDate")                                                    \
    OP_PLAIN(X, STR, origin, "Origin")                                                             \
    OP_PLAIN(X, STR, manager, "KeyManager")                                                        \
    OP_PLAIN(X, STR, former_spec, "CustomerMasterKeySpec")                                         \
    OP_PLAIN(X, STR, spec, "KeySpec")                                                              \
    OP_PLAIN(X, STRS, algorithms, "EncryptionAlgorithms")                                          \
    OP_PLAIN(X, BOOL, multi_region, "MultiRegion")                                                 \
    OP_OF(X, STRUCT, related, "MultiRegionConfiguration", kms_related_keys_shape)                  \
    OP_PLAIN(X, INT, pending_days, "PendingDeletionWindowInDays")                                  \
    OP_PLAIN(X, STR, material_id, "CurrentKeyMaterialId")
#define KMS_KEY_METADATA_OUT(X) OP_OF(X, STRUCT, metadata, "KeyMetadata", kms_key_metadata_shape)

DECLARE_SHAPE_STRUCT(kms_tag, KMS_TAG)
DECLARE_SHAPE_STRUCT(kms_related_key, KMS_RELATED_KEY)
DECLARE_SHAPE_STRUCT(kms_related_keys, KMS_RELATED_KEYS)
DECLARE_SHAPE_STRUCT(kms_key_metadata, KMS_KEY_METADATA)
DECLARE_SHAPE_STRUCT(kms_key_metadata_out, KMS_KEY_METADATA_OUT)

extern const struct shape kms_tag_shape;
extern const struct shape kms_related_key_shape;
extern const struct shape kms_related_keys_shape;
extern const struct shape kms_key_metadata_shape;
extern const struct shape kms_key_metadata_out_shape;

extern const struct str_rule kms_alias_rule;
extern const struct str_rule kms_grant_token_rule;
extern const struct str_rule kms_algorithm_rule;
extern const struct str_rule kms_data_key_spec_rule;
extern const struct str_rule kms_policy_name_rule;
extern const struct str_rule kms_policy_rule;
extern const struct str_rule kms_marker_rule;
extern const struct str_rule kms_tag_key_rule;

#endif

/* Helpers for the grant operations: principals, grant tokens and replies.
 *
 * A token only identifies its grant. A grant takes effect on every node as soon as it is created,
 * so no permission depends on a token. All results live in the request's arena. Worker threads. */
#ifndef API_KMS_OP_KMS_GRANTS_H
#define API_KMS_OP_KMS_GRANTS_H

#include "api/kms/op_kms.h"
#include "storage/grants.h"

/* A key id or key ARN. The key may belong to another account. */
#define KMS_KEY_OF_GRANT(X, required)                                                              \
    X(STR, key_id, "KeyId", (required) | F_KEY | F_NO_ALIAS | F_ACROSS, 1, LIMIT_KMS_KEY_ID, NULL)
#define KMS_GRANT_ID(X, required) X(STR, grant_id, "GrantId", required, 1, LIMIT_GRANT_ID, NULL)
#define KMS_PRINCIPAL(X, member, wire, required)                                                   \
    X(STR, member, wire, required, 1, LIMIT_GRANT_PRINCIPAL, &kms_principal_rule)

#define KMS_CONSTRAINTS(X)                                                                         \
    OP_PLAIN(X, TEXTS, subset, "EncryptionContextSubset")                                          \
    OP_PLAIN(X, TEXTS, equals, "EncryptionContextEquals")
#define KMS_GRANT(X)                                                                               \
    OP_PLAIN(X, STR, key, "KeyId")                                                                 \
    OP_PLAIN(X, STR, id, "GrantId")                                                                \
    OP_PLAIN(X, STR, name, "Name")                                                                 \
    OP_PLAIN(X, TIME, created, "CreationDate")                                                     \
    OP_PLAIN(X, STR, grantee, "GranteePrincipal")                                                  \
    OP_PLAIN(X, STR, retiring, "RetiringPrincipal")                                                \
    OP_PLAIN(X, STR, issuer, "IssuingAccount")                                                     \
    OP_PLAIN(X, STRS, operations, "Operations")                                                    \
    OP_OF(X, STRUCT, constraints, "Constraints", kms_constraints_shape)
#define KMS_GRANTS_OUT(X)                                                                          \
    OP_OF(X, LIST, grants, "Grants", kms_grant_shape)                                              \
    KMS_PAGE_OUT(X)

DECLARE_SHAPE_STRUCT(kms_constraints, KMS_CONSTRAINTS)
DECLARE_SHAPE_STRUCT(kms_grant, KMS_GRANT)
DECLARE_SHAPE_STRUCT(kms_grants_out, KMS_GRANTS_OUT)

extern const struct shape kms_constraints_shape;
extern const struct shape kms_grant_shape;
extern const struct shape kms_grants_out_shape;
extern const struct str_rule kms_principal_rule;

/* Parses a grant's principal and finds its unique id; *ret_id is NULL if the id is unknown. A
 * principal in the caller's account must exist. Error: ERR_KMS_INVALID_ARN. */
MUSTCHECK enum errc kms_find_principal(struct op_context *context, const char *arn,
                                       struct policy_principal *ret, const char **ret_id);

MUSTCHECK enum errc kms_grant_token(struct op_context *context, const Redoubt__Key *key,
                                    const struct grant_place *place, const char **ret);
/* Decodes a grant token, without checking that the grant still exists. Fails with
 * ERR_KMS_INVALID_GRANT_TOKEN unless this region, or the failover group that owns the key, has
 * issued the token. */
MUSTCHECK enum errc kms_read_grant_token(struct op_context *context, const char *token,
                                         struct grant_place *ret);
/* Reads which grant the token of a failover group's key claims to be for, and verifies nothing.
 * Returns false for any other token. */
MUSTCHECK bool kms_shared_token_place(const char *token, struct grant_place *ret);
MUSTCHECK enum errc kms_check_grant_tokens(struct op_context *context,
                                           const struct str_list *tokens);

/* Formats a grant's location as "ACCOUNT/GRANT/KEY", in the arena. */
const char *kms_write_place(struct op_context *context, const struct grant_place *place);
/* Parses the result of kms_write_place. Returns false for other text. */
MUSTCHECK bool kms_read_place(const char *text, struct grant_place *ret);

MUSTCHECK enum errc kms_open_grants(struct op_context *context, const char *about,
                                    struct opt_int limit, const char *marker, struct kms_page *ret);

/* Finds a grant of a key in context->account. Error: ERR_KMS_NOT_FOUND. */
MUSTCHECK enum errc kms_find_grant(struct op_context *context, const Redoubt__Key *key,
                                   const char *grant_id, Redoubt__Grant **ret);
MUSTCHECK enum errc kms_end_grant(struct op_context *context, const char *key_id,
                                  const char *grant_id, struct op_command *ret);
/* Converts a grant to a list entry, copying all strings. there->account must own the key. */
MUSTCHECK enum errc kms_show_grant(struct op_context *there, const char *key_id,
                                   const Redoubt__Grant *grant, struct kms_grant *ret);

#endif

/* Finds the KMS key that a request refers to, and describes it for policy evaluation.
 *
 * Each key record is the request's own copy and is freed with the request. Functions that return a
 * pointer return NULL only when the arena is out of memory. Worker threads. */
#ifndef API_ACCESS_KMS_KEY_H
#define API_ACCESS_KMS_KEY_H

#include "api/operations/op.h"

/* Finds the key of context->account that the request `in` refers to. The key is named by the
 * request member with the flag F_KEY, or else by the ciphertext in the member with F_CIPHERTEXT.
 * The caller may modify *ret. Errors: ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN,
 * ERR_KMS_INVALID_CIPHERTEXT, ERR_ACCESS_DENIED (another account's key). */
MUSTCHECK enum errc kms_find_key(struct op_context *context, const void *in, Redoubt__Key **ret);
/* Finds a key by its id, its ARN or, unless `flags` has F_NO_ALIAS, an alias. */
MUSTCHECK enum errc kms_find_named(struct op_context *context, const char *text, unsigned flags,
                                   Redoubt__Key **ret);
/* Returns the region in the ARNs of keys. A member of a failover group answers a KMS call as the
 * signing region would. */
const char *kms_region(const struct op_context *context);

/* Returns the region that the client has signed for, also while the primary checks a write under
 * its own name. Policies see the ARNs of a group's keys in that region. */
static inline const char *kms_client_region(const struct op_context *context) {
    return context->key_region != NULL ? context->key_region : context->signed_region;
}

/* Sets *ret to false for a regional key or alias if this region answers for another member. */
MUSTCHECK enum errc kms_is_visible(struct op_context *context, const char *account,
                                   const char *key_id, bool *ret);
/* Sets *ret to true if a failover group owns the key, which may be NULL. */
MUSTCHECK enum errc kms_is_owned(struct op_context *context, const Redoubt__Key *key, bool *ret);
/* Reads a key of context->account by its id. *ret is NULL if the key does not exist. In a
 * request of KMS, *ret has the signing region's related key selected (storage/related_keys.h). */
MUSTCHECK enum errc kms_read_key(struct op_context *context, const char *key_id,
                                 Redoubt__Key **ret);
/* Returns a copy of `context` whose account is the one in the key ARN `text`, or the caller's if
 * `text` is NULL or not an ARN. The account is NULL if memory runs out. */
struct op_context kms_context_of(const struct op_context *context, const char *text);
/* Returns whether `text` names the same key as the request `in`. */
bool kms_is_same_key(struct op_context *context, const void *in, const char *text);
/* Returns "arn:PARTITION:kms:REGION:ACCOUNT:key/ID". */
const char *kms_key_arn(struct op_context *context, const char *key_id);
/* Returns a copy of `context` whose ARNs have the region of `text`, if that is the ARN by which a
 * key has been found. A group's key has an ARN in each member, and clients such as the AWS
 * Encryption SDK expect the response to repeat theirs. `text` may be NULL. */
struct op_context kms_as_named(const struct op_context *context, const char *text);
/* Returns the ARN for the response to the request `in`, whose key has been found. */
const char *kms_named_arn(const struct op_context *context, const void *in, const char *key_id);
/* Returns the ARN of an alias. `alias` starts with "alias/". */
const char *kms_alias_arn(struct op_context *context, const char *alias);
/* Fails with `code`. The message is the key's ARN followed by `what`, such as "is disabled." */
MUSTCHECK enum errc kms_refuse(struct op_context *context, enum errc code, const Redoubt__Key *key,
                               const char *what);
/* Fails with ERR_NOT_PRIMARY, because the multi-Region key of `region` is not in the group yet. */
MUSTCHECK enum errc kms_refuse_joining(struct err *err, const char *region, const char *group);
/* Returns the key's policy, or the default policy if none was set. */
const char *kms_policy(struct op_context *context, const Redoubt__Key *key);
/* Describes a key of context->account for policy evaluation. Check arena->failed afterwards. */
struct op_target kms_target_of(struct op_context *context, const Redoubt__Key *key);
/* Describes the key that the request `in` refers to, for policy evaluation. Another account's key
 * is found only if the request member that names the key has the flag F_ACROSS. */
MUSTCHECK enum errc kms_target(struct op_context *context, const void *in, struct op_target *ret);
/* Checks that the caller may also perform `action` on the key `text`. Error: ERR_ACCESS_DENIED. */
MUSTCHECK enum errc kms_authorize(struct op_context *context, const void *in, const char *action,
                                  const char *text);

#endif

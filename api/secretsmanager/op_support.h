/* What the operations share: which secret is meant, ARNs, records as reply members, values sealed
 * for a command.
 *
 * Everything returned lives in the request's arena, or is released with it by a hook: a handler
 * frees nothing. Functions that return a pointer give NULL only when the arena is out of memory.
 * Worker threads. */
#ifndef API_SECRETSMANAGER_OP_SUPPORT_H
#define API_SECRETSMANAGER_OP_SUPPORT_H

#include "api/operations/op.h"
#include "api/secretsmanager/op_shapes.h"
#include "model/replication_status.h"
#include "model/secret_id.h"
#include "storage/vault.h"

/* Sentences that more than one operation gives. */
#define OP_SENTENCE_MARKED                                                                         \
    "You can't perform this operation on the secret because it was marked for deletion."
#define OP_SENTENCE_REPLICA                                                                        \
    "Operation not permitted on a replica secret. Call must be made in primary secret's region."
#define OP_SENTENCE_BOTH_VALUES                                                                    \
    "You can't specify both a binary secret value and a string secret value in the same secret."
#define OP_SENTENCE_NO_POLICY                                                                      \
    "The secret has no resource policy named %s. The only policy name is default."
#define OP_SENTENCE_NO_FUNCTION                                                                    \
    "Secrets Manager cannot invoke the specified Lambda function. Ensure that the function "       \
    "policy grants access to the principal secretsmanager.amazonaws.com."

/* --- Which secret ------------------------------------------------------------------------- */

/* Read a SecretId. ERR_RESOURCE_NOT_FOUND for an ARN of another partition, account or region, and
 * for a name that is too long for any secret: what it names is not here. Whether there
 * is such a secret is left to the command. The ARN of any member names a group's secret. */
MUSTCHECK enum errc op_secret_id(struct op_context *context, const char *text,
                                 struct secret_id *ret);
/* The same, for an ARN of any region: a replica has its primary's name and suffix (C-28). */
MUSTCHECK enum errc op_secret_id_any_region(struct op_context *context, const char *text,
                                            struct secret_id *ret);
/* The secret that `text` names and that the caller was let to (op_context.secret), also one that is
 * scheduled for deletion. ERR_RESOURCE_NOT_FOUND. */
MUSTCHECK enum errc op_find_secret(struct op_context *context, const char *text,
                                   const Redoubt__Secret **ret);
/* The state of a secret that refuses a change, as the command's apply will: asked before what would
 * fail for another reason (a key). ERR_INVALID_PARAMETER: a replica; ERR_INVALID_REQUEST: scheduled
 * for deletion. */
MUSTCHECK enum errc op_check_own(struct op_context *context, const Redoubt__Secret *secret);
/* Besides, ERR_INVALID_REQUEST: a copy of another account's secret, which takes the change from
 * there. */
MUSTCHECK enum errc op_check_writable(struct op_context *context, const Redoubt__Secret *secret);
/* `suffix` NULL or empty: whatever it is when the command is applied. */
Redoubt__SecretRef *op_ref(struct op_context *context, const char *name, const char *suffix);
/* For the ARN of a secret to be. */
char *op_new_suffix(struct op_context *context);
/* Returns the ARN in the region that the request is signed for. */
const char *op_arn(struct op_context *context, const char *name, const char *suffix);

/* --- Values and keys ---------------------------------------------------------------------- */

struct op_value {
    const struct secret *bytes; /* NULL: none was given */
    Redoubt__ValueKind kind;
};
/* A token becomes a version's id, which is at most LIMIT_TOKEN bytes long: the model's bound, in
 * characters, lets longer ones through. ERR_VALIDATION. */
MUSTCHECK enum errc op_check_token(struct op_context *context, const char *token);
/* Besides, the value of that version. ERR_INVALID_PARAMETER when both are given. */
MUSTCHECK enum errc op_value_pick(struct op_context *context, const char *token,
                                  const struct secret *string, const struct secret *binary,
                                  struct op_value *ret);
/* NULL and every spelling of the default key become NULL, which is how records say it. */
const char *op_kms_key_id(const char *kms_key_id);
/* The key that `kms_key_id` (NULL: the default one) names, as records name it (vault_key_of). OK
 * with *ret_key_id NULL: the default key does not exist yet and *ret is the prerequisite that makes
 * it; the caller returns OK. */
MUSTCHECK enum errc op_resolve_key(struct op_context *context, const char *kms_key_id,
                                   const char **ret_key_id, struct op_command *ret);
/* Where the value of a version of this secret belongs. Borrows. */
struct vault_place op_place(const struct op_context *context, const char *name, const char *suffix,
                            const char *version_id);
/* The key seals and opens values of the secret that `ref` names (with its suffix): what the service
 * makes sure of when a caller names a key. ERR_ENCRYPTION_FAILURE, ERR_DECRYPTION_FAILURE. */
MUSTCHECK enum errc op_check_key(struct op_context *context, const Redoubt__SecretRef *ref,
                                 const char *key_id);
/* The value, sealed under `key_id` as version `version_id` of the secret that `ref` names (with its
 * suffix). */
MUSTCHECK enum errc op_seal(struct op_context *context, const Redoubt__SecretRef *ref,
                            const char *version_id, const char *key_id, struct op_value value,
                            Redoubt__NewValue **ret);
/* Works like op_seal for a value of context->secret under the key that the secret has already. */
MUSTCHECK enum errc op_seal_next(struct op_context *context, const Redoubt__SecretRef *ref,
                                 const char *version_id, const char *key_id, struct op_value value,
                                 Redoubt__NewValue **ret);
/* The same in the service's own name: whether the caller may use the key is not asked. */
MUSTCHECK enum errc op_seal_own(struct op_context *context, const Redoubt__SecretRef *ref,
                                const char *version_id, const char *key_id, struct op_value value,
                                Redoubt__NewValue **ret);
/* Returns `code`, the outcome of using the key that the request names. If that key is disabled,
 * ERR_ENCRYPTION_FAILURE becomes AWS's ERR_INVALID_PARAMETER. `key_id` is from op_resolve_key. */
MUSTCHECK enum errc op_named_key_outcome(struct op_context *context, const char *key_id,
                                         enum errc code);

/* --- Into commands ------------------------------------------------------------------------ */

/* *ret becomes a command about this secret (op_ref). Its message is dated and has the quotas of
 * this node, if apply decides by some; the other members are the caller's to fill. NULL: no memory.
 */
void *op_command_about(struct op_context *context, enum command_type type, const char *name,
                       const char *suffix, struct op_command *ret);
/* ERR_INVALID_PARAMETER: a key that is reserved for systems. */
MUSTCHECK enum errc op_check_tag_key(struct op_context *context, const char *key);
/* Tags of a request. ERR_INVALID_PARAMETER: too many, no key, a key twice, a reserved key, other
 * characters than tags may have. */
MUSTCHECK enum errc op_tags_in(struct op_context *context, const struct shape_list *tags,
                               Redoubt__Tag ***ret, size_t *ret_n);
/* Replica regions of a request. ERR_INVALID_PARAMETER: the signing region, an unknown one, one
 * twice, more than a secret can have. */
MUSTCHECK enum errc op_targets_in(struct op_context *context, const struct shape_list *regions,
                                  Redoubt__ReplicaTarget ***ret, size_t *ret_n);
/* What a request says; NULL: nothing, or an empty text. */
static inline const char *op_given(const char *text) {
    return text != NULL && text[0] != '\0' ? text : NULL;
}
/* As op_lend(). */
static inline char **op_lend_list(const struct str_list *list) {
    return (char **)(uintptr_t)list->items;
}

/* --- Into replies: copies, so that the record may go ---------------------------------------- */

struct opt_int op_day(bool present, int64_t day);
struct str_list op_strings_out(struct op_context *context, char *const *items, size_t n);
/* Everything of the record; not what its links tell (PrimaryRegion of a primary,
 * ReplicationStatus). ERR_NO_MEMORY. */
MUSTCHECK enum errc op_summary(struct op_context *context, const Redoubt__Secret *secret,
                               struct op_summary *ret);
/* Returns an entry of ReplicationStatus. A NULL key is the default key. */
struct op_replication_status op_status_out(struct op_context *context, const char *region,
                                           const char *kms_key_id, enum link_status status,
                                           const char *failure);
/* Shows the replica as Failed if a test has failed the link to it from the region `from`. */
void op_status_show_fault(struct op_context *context, const char *from,
                          struct op_replication_status *status);
struct op_replication_status op_link_out(struct op_context *context, const Redoubt__Secret *secret,
                                         const Redoubt__Link *link);
/* A list of struct op_replication_status. */
struct shape_list op_links_out(struct op_context *context, const Redoubt__Secret *secret,
                               const struct view_links *links);
/* op_reply_fn of operations that change a secret: fills struct op_changed. */
enum errc op_changed_reply(struct op_context *context, const void *in,
                           const Redoubt__Result *result, void *out);

#endif

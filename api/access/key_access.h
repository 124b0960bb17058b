/* May the caller have a secret's value sealed or opened under a KMS key? The service uses the key
 * for the caller, so the caller's permissions count (docs/reference/aws.md 5). A use that they
 * allow is noted for the audit trail. Worker threads. */
#ifndef API_ACCESS_KEY_ACCESS_H
#define API_ACCESS_KEY_ACCESS_H

#include "api/access/key_questions.h"
#include "storage/vault.h"

#define KEY_NOT_ALLOWED   "Access to KMS is not allowed"
/* AWS puts this version id into the encryption context when it only checks a key. */
#define KEY_CHECK_VERSION "RequestToValidateKeyAccess"

/* `key_name`: see vault_key_of(). To seal needs both kms:GenerateDataKey and kms:Decrypt. The
 * service's own key is for everybody in its account. ERR_ACCESS_DENIED. */
MUSTCHECK enum errc key_access_to_seal(struct op_context *context, const struct vault_place *place,
                                       const char *key_name);
/* A value opens with any of its keys: *ret is `sealed` as far as the caller has kms:Decrypt on
 * them, and borrows from it. ERR_ACCESS_DENIED: on none. */
MUSTCHECK enum errc key_access_to_open(struct op_context *context, const struct vault_place *place,
                                       const Redoubt__Sealed *sealed, Redoubt__Sealed *ret);

/* Checks the guard of `region` (GroupReplica.guard) in place of the key that encrypts the value. A
 * guard that is not enabled gives ERR_DECRYPTION_FAILURE or ERR_ENCRYPTION_FAILURE. */
MUSTCHECK enum errc key_access_by_guard(struct op_context *context, const struct vault_place *place,
                                        const char *guard_id, const char *region,
                                        Redoubt__KeyPurpose purpose);

/* May the caller have this done to the key, of there->account, for a secret? ERR_ACCESS_DENIED:
 * with KMS's own sentence if it `explains`, else with Secrets Manager's. A place without a version:
 * for all of the secret. */
MUSTCHECK enum errc key_access_ask(struct op_context *there, const char *action,
                                   const struct vault_place *place, const Redoubt__Key *key,
                                   bool explains);

/* --- These checks do not use the key, so they add no KMS event to the audit trail. A refusal is
 * ERR_ACCESS_DENIED. --- */

/* Requires kms:GenerateDataKey and kms:Encrypt, which a key needs to receive existing values. */
MUSTCHECK enum errc key_access_to_encrypt(struct op_context *context,
                                          const struct vault_place *place, const char *key_name);
/* Requires kms:Decrypt on one of the version's keys. */
MUSTCHECK enum errc key_access_to_version(struct op_context *context, const Redoubt__Secret *secret,
                                          const Redoubt__Version *version);
/* Requires kms:Decrypt for every version, and on the secret's present key. A caller needs this to
 * have replication put the values under another key. `secret` has all versions. If the copies get
 * only default keys (`keeps_default_key`), a caller of another account needs no permission on the
 * default key: that caller can read neither the original nor the copies. */
MUSTCHECK enum errc key_access_to_copy(struct op_context *context, const Redoubt__Secret *secret,
                                       bool keeps_default_key);
/* Requires kms:Decrypt on the customer key that guards the signing region, if there is one. A
 * caller could otherwise remove that guard, or copy the values to a region without one. */
MUSTCHECK enum errc key_access_past_guard(struct op_context *context,
                                          const Redoubt__Secret *secret);

/* Returns the KMS actions, such as "kms:Decrypt", that a caller needs for `purpose`. The list ends
 * with NULL. Returns NULL for an unknown purpose. */
const char *const *key_purpose_actions(Redoubt__KeyPurpose purpose);
/* Answers a valid question about a key of this region. A refusal is an answer, not an error. */
MUSTCHECK enum errc key_access_answer(struct op_context *context,
                                      const Redoubt__KeyQuestion *question, enum key_answer *ret);
/* Evaluates only the caller's own policies, for a key in place->region, which is another region.
 * `key_name` is NULL if it is unknown. Without `needs_allow`, only an explicit Deny refuses. */
MUSTCHECK enum errc key_access_guess(struct op_context *context, const char *action,
                                     const struct vault_place *place, const char *key_name,
                                     bool needs_allow);
/* Requires kms:Decrypt on a key of place->region. `copy` is one of that region's `copies`. */
MUSTCHECK enum errc key_access_to_open_elsewhere(struct op_context *context,
                                                 const struct vault_place *place,
                                                 const Redoubt__KeyCopies *copies,
                                                 const Redoubt__KeyCopy *copy);

/* ERR_INVALID_REQUEST: a value of another account's secret that is under the service's own key,
 * which nobody else can use. */
MUSTCHECK enum errc key_access_across(struct op_context *context, const Redoubt__Secret *secret);

#endif

/* Checks a caller's permissions on the KMS keys that a secret has, or will get, in other regions.
 *
 * These functions ask the key's region (api/access/key_questions.h). If that region cannot tell,
 * the caller's own policies decide. A refusal is ERR_ACCESS_DENIED, or has status 503 if the region
 * might have allowed the call. Worker threads. */
#ifndef API_ACCESS_REMOTE_KEYS_H
#define API_ACCESS_REMOTE_KEYS_H

#include "api/operations/op.h"
#include "storage/vault.h"

/* Requires kms:GenerateDataKey and kms:Encrypt on each customer key that `targets` name. */
MUSTCHECK enum errc remote_keys_of_replicas(struct op_context *context,
                                            const Redoubt__SecretRef *ref,
                                            Redoubt__ReplicaTarget *const *targets, size_t n);

/* Requires kms:GenerateDataKey on the key that each other member of the group derives from
 * `grouped`. A member that cannot tell refuses nothing but an explicit Deny, so that writes go on
 * while it is down. */
MUSTCHECK enum errc remote_keys_of_members(struct op_context *context,
                                           const Redoubt__SecretRef *ref,
                                           const Redoubt__GroupConfig *config,
                                           const Redoubt__Grouped *grouped);

/* Keeps a caller from getting past the signing region's key by sending the request to another
 * member. `version` is the version that the caller reads, or NULL for all versions. The caller has
 * passed the checks of this region's key. While the signing region is silent, this region's copy of
 * its key decides (storage/key_copies.h). */
MUSTCHECK enum errc remote_key_of_signed_region(struct op_context *context,
                                                const Redoubt__Secret *secret,
                                                const Redoubt__Version *version);

#endif

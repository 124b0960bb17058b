/* Refuses a KMS key under which no majority of a failover group could store a secret. In a group
 * with a witness, every full member must be able to store it.
 *
 * Such a secret would be applied at the primary but never acknowledged. It would also stay pending
 * in the other members, which could then not take over. Worker threads. */
#ifndef API_ACCESS_MEMBER_KEYS_H
#define API_ACCESS_MEMBER_KEYS_H

#include "api/operations/op.h"
#include "storage/groups/groups.h"

/* `grouped` is the secret's state after the write. The function asks the other members about their
 * keys (api/access/key_questions.h). If a member does not answer, this region's copy of its keys
 * decides. Without such a copy the member is assumed to have a key. Returns OK for a group that
 * needs no majority. */
MUSTCHECK enum errc member_keys_check(struct op_context *context, const Redoubt__SecretRef *ref,
                                      const Redoubt__GroupConfig *config,
                                      const Redoubt__Grouped *grouped);

#endif

/* Decides whether a certificate belongs to an enrolled machine (docs/machines.md).
 *
 * Each machine has its own authority key in its directory entry. Deleting the entry therefore
 * revokes all of the machine's certificates, and one machine's certificate never passes for another
 * machine's. The last certificate that the machine has reported stays valid when `redoubt rekey`
 * replaces that key. Results are in the request's arena. Worker threads. */
#ifndef API_ROLESANYWHERE_MACHINE_TRUST_H
#define API_ROLESANYWHERE_MACHINE_TRUST_H

#include "api/iam/iam_directory.h"
#include "api/rolesanywhere/certificate_session.h"
#include "model/machine_name.h"

/* Reads the entry that the ARN names, and sets context->account. *ret is NULL if there is no such
 * entry. `change` may be NULL. Fails with ERR_VALIDATION if the text is not a machine's ARN. */
MUSTCHECK enum errc machine_entry_read(struct op_context *context, struct iam_change *change,
                                       const char *arn, Redoubt__DirectoryEntry **ret);
/* Authenticates a request that a machine has signed with its certificate, and reads the machine's
 * entry as machine_entry_read does. A missing machine and a foreign certificate give the same
 * ERR_ACCESS_DENIED. */
MUSTCHECK enum errc machine_authenticate(struct op_context *context, struct iam_change *change,
                                         const char *arn, Redoubt__DirectoryEntry **ret);

/* Returns the ARN with the stored region and spelling, or NULL if memory runs out. */
const char *machine_arn_of(struct op_context *context, const Redoubt__Machine *machine);
/* Finds the ARN of the machine's role. Fails with ERR_ACCESS_DENIED if the role was deleted. */
MUSTCHECK enum errc machine_role_arn(struct op_context *context, const Redoubt__Machine *machine,
                                     const char **ret);

/* Fails with `refusal` unless the role's trust policy mentions the ARN of machines. The policy
 * itself is evaluated later, by CreateSession. */
MUSTCHECK enum errc machine_role_check(const Redoubt__Role *role, enum errc refusal,
                                       struct err *err);

/* Decides the terms of CreateSession for a machine, whose ARN stands for both the trust anchor and
 * the profile. The machine can ask only for its own role. */
MUSTCHECK enum errc machine_admit(struct op_context *context, const char *arn, const char *role_arn,
                                  const struct pki_certificate *certificate,
                                  struct certificate_terms *ret);

#endif

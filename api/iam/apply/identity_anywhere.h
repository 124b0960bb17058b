/* The section "roles_anywhere" of an account in a document of identities (docs/apply.md):
 *
 *   {"trust_anchors": {KEY: {"name", "enabled", "tags", "certificates"}},
 *    "profiles": {KEY: {"name", "enabled", "tags", "roles", ...}}}
 *
 * A key is an id or a name. Revocation lists are in no document, because an old file would then
 * bring revoked certificates back. Worker threads. */
#ifndef API_IAM_APPLY_IDENTITY_ANYWHERE_H
#define API_IAM_APPLY_IDENTITY_ANYWHERE_H

#include "api/iam/apply/identity_steps.h"

#define ANYWHERE_SECTION "roles_anywhere"

/* Returns the owned description of a trust anchor or a profile, or NULL if memory runs out. Sets
 * *ret_list to the name of the list that it belongs into. */
json_t *identity_anywhere_describe(const Redoubt__DirectoryEntry *entry, const char **ret_list);

/* `section` may be NULL. Nothing is pruned then, because earlier releases left these resources
 * alone. */
MUSTCHECK enum errc identity_anywhere_apply(struct identity_steps *steps, const json_t *section);

#endif

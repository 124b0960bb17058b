/* Checks the KMS permissions for copying a secret to another account. Values are decrypted with one
 * key and encrypted with another, so the caller who changes the secret needs permission for both
 * keys (docs/reference/aws.md 4.7). Worker threads and the thread that updates copies. */
#ifndef API_ACCESS_COPY_ACCESS_H
#define API_ACCESS_COPY_ACCESS_H

#include "api/operations/op.h"

#define COPY_SERVICE "secretsmanager.amazonaws.com"
/* The prefix of a failed copy's StatusMessage. */
#define COPY_FAILED  "Replication failed: "
enum { COPY_REASON_MAX = 1000 }; /* AWS limits the whole message to 1,024 characters */

/* Checks that context->caller may perform `action` (kms:Decrypt or kms:Encrypt) with the secret's
 * key. Fails with ERR_ACCESS_DENIED and AWS's message, also if the key is missing or disabled. */
MUSTCHECK enum errc copy_access_ask(struct op_context *context, const char *action,
                                    const char *account, const Redoubt__Secret *secret);

/* Checks that the caller has kms:Decrypt on the key of `primary`, which belongs to
 * context->account, and kms:Encrypt on the key of `copy`. */
MUSTCHECK enum errc copy_access_ask_both(struct op_context *context, const Redoubt__Secret *primary,
                                         const char *copy_account, const Redoubt__Secret *copy);

/* Checks the caller's KMS permissions for replicating a change of context->secret to its copy, and
 * records the result in `command`. Does nothing if the command cannot affect the copy. A denial is
 * not an error: the command still changes the secret, and only the replication fails. */
MUSTCHECK enum errc copy_access_note(struct op_context *context, struct op_command *command);

#endif

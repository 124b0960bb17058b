/* Plans the import of a secret from another service or a file. One command stores the whole secret.
 *
 * An existing secret is overwritten only if it is unchanged since its last import, or if the caller
 * asks to replace it. Versions that the source lacks are then kept without labels, and the secret
 * keeps its customer key and its replicas. A secret that already matches the source gets no
 * command, so an import can be repeated. */
#ifndef API_RESTORE_IMPORT_PLAN_H
#define API_RESTORE_IMPORT_PLAN_H

#include "api/restore/restore_plan.h"

/* The parameters and errors are those of restore_plan (restore_plan.h). */
MUSTCHECK enum errc import_plan(const struct restore_context *context,
                                const Redoubt__PastSecret *past, struct restore_commands *commands,
                                struct restore_row *row, struct err *err);

#endif

/* What brings a secret from another place into the region: one command for each secret, which
 * stores it as it is there.
 *
 * A secret that is here already is left alone unless it is as an import left it, or somebody asks
 * to replace it: then its versions stay, without labels. Of a secret that is here as it is there
 * nothing comes, so that a repeated import changes nothing. */
#ifndef API_RESTORE_IMPORT_PLAN_H
#define API_RESTORE_IMPORT_PLAN_H

#include "api/restore/restore_plan.h"

/* As restore_plan. */
MUSTCHECK enum errc import_plan(const struct restore_context *context,
                                const Redoubt__PastSecret *past, struct restore_commands *commands,
                                struct restore_row *row, struct err *err);

#endif

/* Checks that nobody else has changed, deleted or promoted this region's replicas in AWS. If
 * somebody has, the replication link records the same verdict as if a write had found the change.
 *
 * A read from AWS may not reflect our last write yet. A replica that differs in a listing is
 * therefore read again later, and reported only if it still differs. One thread; calls block. */
#ifndef TRANSFER_REGION_CLOUD_CHECK_H
#define TRANSFER_REGION_CLOUD_CHECK_H

#include "transfer/region/cloud_followups.h"

#include <stdbool.h>

/* Compares a local secret with `listed`, AWS's entry of the same name, which may be NULL. Sets
 * *ret_is_own if the local secret is replicated to that service. */
MUSTCHECK enum errc cloud_check(const struct cloud_context *context, struct followups *followups,
                                const char *account, const char *name,
                                const Redoubt__Secret *listed, bool *ret_is_own, struct err *err);
/* Reads the replica again when its FOLLOWUP_CHECK is due, and ends or reschedules the follow-up. */
MUSTCHECK enum errc cloud_check_again(const struct cloud_context *context,
                                      struct followups *followups, struct followup *followup,
                                      struct err *err);

#endif

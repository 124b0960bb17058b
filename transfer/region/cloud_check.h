/* Checks that this region's replicas in AWS still match their links. If somebody else has changed,
 * deleted or promoted a replica, the link gets the verdict that a write would have returned.
 *
 * AWS's reads may be older than our last write. A difference in a listing therefore only starts a
 * follow-up, and is reported if it outlasts the read lag. One thread; calls block. */
#ifndef TRANSFER_REGION_CLOUD_CHECK_H
#define TRANSFER_REGION_CLOUD_CHECK_H

#include "transfer/region/cloud_followups.h"

#include <stdbool.h>

/* Compares a local secret with `listed`, AWS's entry of the same name, which may be NULL. Sets
 * *ret_is_own if the local secret is replicated to that service. */
MUSTCHECK enum errc cloud_check(const struct cloud_context *context, struct followups *followups,
                                const char *account, const char *name,
                                const Redoubt__Secret *listed, bool *ret_is_own, struct err *err);
/* Reads the replica of a due FOLLOWUP_CHECK, and ends or reschedules that entry. */
MUSTCHECK enum errc cloud_check_again(const struct cloud_context *context,
                                      struct followups *followups, struct followup *followup,
                                      struct err *err);

#endif

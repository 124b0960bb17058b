/* The quotas for the commands of a rotation. Any thread may call this function. */
#ifndef ROTATION_ROTATION_QUOTAS_H
#define ROTATION_ROTATION_QUOTAS_H

#include "base/quotas.h"
#include "cluster/raft/region_clock.h"
#include "state/commands/command.h"

/* A new version prunes old ones by its date. The quotas prevent that unless the region's clock
 * confirms the date. `clock` may be NULL. */
static inline void rotation_quotas(const struct quotas *quotas, const struct region_clock *clock,
                                   Redoubt__Quotas *ret) {
    command_quotas(quotas, ret);
    if (clock != NULL && !region_clock_may_remove(clock, region_clock_date_ms(clock))) {
        ret->versions_kept = (uint32_t)quotas_most.versions_kept;
    }
}

#endif

#include "state/commands/apply.h"
#include "state/commands/refuse.h"

void group_barrier_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__GroupBarrier *command, Redoubt__Result *result) {
    (void)txn, (void)context, (void)command;
    refuse_default(result, ERR_NOT_PRIMARY);
}

/* `redoubt dev --test --seed FILE`: loads identities, failover groups and secrets into empty
 * regions, as steps of the first start or of a reset (docs/reference/test-mode.md). Main thread
 * only. */
#ifndef SERVER_DEV_TEST_SEED_H
#define SERVER_DEV_TEST_SEED_H

#include "server/dev/test/control.h"

/* Checks the content of the file of --seed, if there is one, and turns it into dev->seed. Only the
 * account and the names of the regions must be known. */
MUSTCHECK enum errc seed_open(struct dev *dev, struct err *err);
/* Wipes the values. */
void seed_close(struct dev *dev);

/* Sends the seed's calls to the nodes, which must all serve, and continues with `next` once all
 * regions are in sync. Replaces call->work. */
MUSTCHECK enum errc seed_load(struct control_call *call, control_step_fn *next);

#endif

/* Keeps service->currency up to date. The leader reads its own verdict, and a follower asks the
 * leader for it twice a second. A region that is in no failover group makes no call. */
#ifndef API_SERVING_CURRENCY_CHECK_H
#define API_SERVING_CURRENCY_CHECK_H

#include "api/request.h"

#define CURRENCY_PATH "/v1/groups/verdict"

struct currency_checker;

/* Borrows `service`. Returns owned, or NULL if memory runs out. */
struct currency_checker *currency_checker_new(struct service *service);
/* The peer client must be closed before, so that no call is under way. Accepts NULL. */
void currency_checker_free(struct currency_checker *checker);
/* Refreshes service->currency. Call it several times a second, always from the same thread. */
void currency_checker_turn(struct currency_checker *checker);

/* Serves CURRENCY_PATH with a RegionVerdict (replication/group_probe.proto). */
void currency_handle(struct exchange *exchange, const struct service *service);

#endif

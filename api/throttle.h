/* Request rates: a token bucket for each account and group of operations, as throttle.def lists
 * them.
 *
 * A bucket holds what its rate gives in one second, so a client that was quiet may send that much
 * at once. Kept for each node, in memory; for LIMIT_THROTTLE_ACCOUNTS accounts, and of more the one
 * that has used up least is forgotten. Any thread. */
#ifndef API_THROTTLE_H
#define API_THROTTLE_H

#include "api/protocol/aws_service.h"
#include "base/errc.h"
#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Requests a second, each from 1 to LIMIT_THROTTLE_RATE. */
struct throttle_rates {
#define X(group, rate, service, ...) int64_t group;
#include "api/throttle.def"
#undef X
};
extern const struct throttle_rates throttle_rates_default;

/* THROTTLE_NONE: the operation is in no group. */
enum throttle_group {
#define X(group, rate, service, ...) THROTTLE_##group,
#include "api/throttle.def"
#undef X
    THROTTLE_GROUPS,
    THROTTLE_NONE = THROTTLE_GROUPS,
};
enum throttle_group throttle_group_of(enum aws_service_id service, const char *op_name);

struct throttle;

/* Returns owned; NULL without memory. */
struct throttle *throttle_new(const struct throttle_rates *rates);
/* Requests are charged at these rates from now on. */
void throttle_set_rates(struct throttle *throttle, const struct throttle_rates *rates);
void throttle_free(struct throttle *throttle);
/* Whom a request that nobody signed is charged to: the network that it came from (an IPv4 address,
 * or the first 48 bits of an IPv6 one), as a name that no account has. So whoever floods the
 * listener with tokens that are none does not keep others from using theirs. */
void throttle_payer(const char *address, char out[LIMIT_ACCOUNT + 1]);
/* Returns true if each caller has a rate of its own for the group. These groups manage the
 * deployment and its identities. A shared rate would let any user of an account block a failover,
 * or the withdrawal of that user's own rights. */
bool throttle_is_by_caller(enum throttle_group group);
/* Turns the result of caller_hash() into the name under which throttle_admits() counts that
 * caller's requests. The name cannot equal an account id or a result of throttle_payer(). */
void throttle_caller(uint64_t hash, char out[LIMIT_ACCOUNT + 1]);
/* Charge one request of the account, or of throttle_payer's, at this moment of the monotonic clock.
 * False: the rate is exceeded, and nothing was charged. */
MUSTCHECK bool throttle_admits(struct throttle *throttle, const char *account,
                               enum throttle_group group, uint64_t now_ms);

#endif

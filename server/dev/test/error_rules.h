/* The rules of the verb `errors` (docs/reference/test-mode.md), which decide the fate of API calls.
 *
 * A rule is either a failure (an error or a dropped connection, perhaps after a latency) or only a
 * delay. A call is offered to the rules of each kind from the oldest to the newest, until one
 * fires. So a call gets at most one failure and one delay, and a delay never hides a failure.
 *
 * The caller serializes the calls of these functions. */
#ifndef SERVER_DEV_TEST_ERROR_RULES_H
#define SERVER_DEV_TEST_ERROR_RULES_H

#include "base/world.h"
#include "model/json_text.h"
#include "server/dev/test/api_call.h"
#include "server/dev/test/traffic.h"

/* Every call is compared with every rule. When the list is full, a new rule replaces the oldest
 * rule whose count is used up. */
enum { ERROR_RULES_MAX = 256 };

/* A zeroed struct is an empty list. */
struct error_rules {
    struct error_rule *rules[ERROR_RULES_MAX]; /* the oldest first */
    size_t n;
    uint64_t last_id; /* ids are never used again, even after error_rules_clear */
};

/* Carries out a call of the verb `errors`, and fills `answer`. `regions` ends with NULL. `world`
 * chooses a seed that the body lacks. ERR_INVALID_PARAMETER; ERR_INVALID_REQUEST if the list is
 * full. */
MUSTCHECK enum errc error_rules_command(struct error_rules *rules, json_t *body,
                                        const char *const *regions, const struct world *world,
                                        json_t *answer, struct err *err);
/* Frees all rules. */
void error_rules_clear(struct error_rules *rules);

/* Sets the effect, the latency and the error in *fate, which must begin as FATE_RELAY without a
 * latency. Returns the id of the rule that fails the call, or else of the rule that delays it, or
 * else 0. */
uint64_t error_rules_decide(struct error_rules *rules, const struct api_call *call,
                            struct fate *fate);

#endif

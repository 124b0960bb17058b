/* Held secrets and failed links, for the verb `faults` ("Holding replication" in
 * docs/reference/test-mode.md). All functions run on the main thread of `redoubt dev --test`.
 *
 * A change of the table (net/test_holds.h) stops replication at once. To let replication continue
 * at once too, the caller follows each change with holds_settle or holds_resume.
 *
 * `secret` is a name or an ARN. `to` is a region, or NULL for all regions. Bad input fails with
 * ERR_INVALID_PARAMETER, and a request that the present state rules out with ERR_INVALID_REQUEST.
 */
#ifndef SERVER_DEV_TEST_HOLDS_H
#define SERVER_DEV_TEST_HOLDS_H

#include "server/dev/test/control.h"

/* These functions validate the arguments of the functions below, and change nothing. */
MUSTCHECK enum errc holds_check_secret(const struct dev *dev, const char *secret, const char *to,
                                       struct err *err);
MUSTCHECK enum errc holds_check_link(const struct dev *dev, const char *from, const char *to,
                                     const char *message, struct err *err);

MUSTCHECK enum errc holds_hold(struct dev *dev, const char *secret, const char *to,
                               struct err *err);
/* Releasing a secret that is not held has no effect. */
MUSTCHECK enum errc holds_release(struct dev *dev, const char *secret, const char *to,
                                  struct err *err);
/* `message` may be NULL for a default. */
MUSTCHECK enum errc holds_fail(struct dev *dev, const char *from, const char *to,
                               const char *message, struct err *err);
/* Ends the failure of the link between two regions, in both directions. If `a` and `b` are NULL, it
 * ends all failures and all holds. Names that are not regions are ignored. */
void holds_heal(struct dev *dev, const char *a, const char *b);

/* Lets one change through, and continues with `next` when the replicas have it. It preserves
 * call->work, and needs no holds_settle. */
enum errc holds_step(struct control_call *call, const char *secret, const char *to,
                     control_step_fn *next);
/* Tells the running nodes to retry at once, and continues with `next`. It preserves call->work. Use
 * it also after a link was healed, or a node was started or resumed. */
enum errc holds_settle(struct control_call *call, control_step_fn *next);
/* Does the work of holds_settle in the background, for a caller that has no control call. */
void holds_resume(struct dev *dev);

/* Returns an owned array with an object {"secret", "to": [REGION, ...]} for each held secret. */
json_t *holds_list(const struct dev *dev);
/* Returns the borrowed message of a failed link, or NULL. The regions are indexes. */
const char *holds_failure(const struct dev *dev, size_t from, size_t to);

#endif

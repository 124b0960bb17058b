/* Probes the endpoints of a list in parallel, so that silent nodes do not each cost a timeout. As
 * in Happy Eyeballs (RFC 8305), a probe starts only when the earlier ones have failed or are slow.
 * Private to endpoints.c. */
#ifndef NET_AWS_ENDPOINT_SCOUTS_H
#define NET_AWS_ENDPOINT_SCOUTS_H

#include "net/aws/endpoints.h"

struct scouts;

/* Starts no probe yet. `how` has the CA file, the TLS settings and the cancellation flag. The
 * pointers are borrowed. Returns owned, or NULL if memory runs out. */
struct scouts *scouts_new(struct endpoints *endpoints, const struct http_call *how,
                          unsigned timeout_ms);
/* Cancels the probes that still run, and waits for their threads. Accepts NULL. */
void scouts_free(struct scouts *scouts);

/* Waits until the probe of an endpoint without `is_tried` has ended, and sets *ret_index to the
 * first such endpoint from endpoints->current on. One such endpoint must exist. Returns its report,
 * or NULL after a cancellation. */
const struct endpoint_report *scouts_next(struct scouts *scouts, const bool *is_tried,
                                          size_t *ret_index);

#endif

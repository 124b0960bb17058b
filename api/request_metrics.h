/* Counts requests by operation and by the error that the client saw. */
#ifndef API_REQUEST_METRICS_H
#define API_REQUEST_METRICS_H

#include "api/pipeline/request_state.h"
#include "base/metrics.h"

/* Registers the operations' names as labels. Call it once, before the listeners open. */
void request_metrics_init(void);
/* Counts a finished request that took `us` microseconds. */
void request_count(const struct request *request, uint64_t us);

#endif

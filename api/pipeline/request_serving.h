/* Applies the verdict of api/serving/verdict.h to a request. Private to the pipeline. */
#ifndef API_PIPELINE_REQUEST_SERVING_H
#define API_PIPELINE_REQUEST_SERVING_H

#include "api/pipeline/request_state.h"
#include "api/serving/verdict.h"

/* Returns true for a moment after the start, while the verdict may only lack the first answers. */
bool request_meets_start(const struct request *request);

/* Returns true if the request is one that HOLDS_SECRETS delays, and that effect holds. */
bool request_waits_for_regions(const struct request *request);
/* Pauses a request that the verdict holds, and then repeats `step`. Fails the request with a 503 if
 * it has waited too long, or if another member can answer it. */
enum step_result request_await_regions(struct request *request, enum step step);

/* Fails a request whose authentication has returned `code`. If the region may merely lack the
 * caller, the error is one that SDKs retry. `access_key_id` is NULL if no key is unknown. */
enum step_result request_refuse_caller(struct request *request, enum errc code,
                                       const char *access_key_id);

#endif

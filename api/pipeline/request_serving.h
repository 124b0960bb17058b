/* Applies the verdict of api/serving/verdict.h to a request. Private to the pipeline. */
#ifndef API_PIPELINE_REQUEST_SERVING_H
#define API_PIPELINE_REQUEST_SERVING_H

#include "api/pipeline/request_state.h"
#include "api/serving/verdict.h"

/* Returns true during the short time after a start in which the node waits for its peers' first
 * answers. */
bool request_meets_start(const struct request *request);

/* Returns true if the verdict has the effect HOLDS_SECRETS, and it applies to this request. */
bool request_waits_for_regions(const struct request *request);
/* Pauses a request that the verdict holds, and then repeats `step`. Fails the request with a 503 if
 * it has waited too long, or if another member can answer it. */
enum step_result request_await_regions(struct request *request, enum step step);

/* Returns true if this node may lack valid access keys, but has applied a deletion of the claim's
 * key. The refusal of that key is then final. */
bool request_has_deleted_key(const struct request *request, const struct sigv4_claim *claim);
/* Fails a request whose authentication has returned `code`. If the region may merely lack the
 * caller, the error is one that SDKs retry. `access_key_id` is NULL if no key is unknown. */
enum step_result request_refuse_caller(struct request *request, enum errc code,
                                       const char *access_key_id);

#endif

/* Puts a request's open questions about KMS keys to the keys' regions (api/access/key_questions.h).
 * Worker threads. */
#ifndef API_PIPELINE_REQUEST_KEYS_H
#define API_PIPELINE_REQUEST_KEYS_H

#include "api/pipeline/request_state.h"

/* Sends the request's unanswered questions about KMS keys to the keys' regions, in parallel. The
 * operation's result is discarded, because it assumed that every key allows the call. The step
 * AWAIT_KEYS runs the operation again with the answers. */
enum step_result request_ask_about_keys(struct request *request);

#endif

/* Puts a request's open questions about KMS keys to the keys' regions (api/access/key_questions.h).
 * Worker threads. */
#ifndef API_REQUEST_KEYS_H
#define API_REQUEST_KEYS_H

#include "api/request_state.h"

/* Discards the handler's result, and asks all regions in parallel. The request continues in
 * AWAIT_KEYS, which runs the handler again. */
enum step_result request_ask_about_keys(struct request *request);

#endif

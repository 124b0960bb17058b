/* Blanket requests (policy_request.is_blanket). Such a request stands for many requests of one
 * caller: one action, or all actions of a service, on every resource and with any parameters.
 *
 * An Allow applies only if it certainly allows all of them. A Deny applies if it could refuse any
 * of them. So doubt always leads to a refusal. The functions have no side effects, and any thread
 * may call them. */
#ifndef MODEL_POLICY_BLANKET_H
#define MODEL_POLICY_BLANKET_H

#include "model/policy_request.h"

/* Evaluates the statement's actions, resources and conditions, but not its principals. */
bool policy_blanket_applies(const struct policy *policy, const struct policy_statement *statement,
                            const struct policy_request *request);

#endif

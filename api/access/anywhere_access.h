/* Keeps policies that predate IAM Roles Anywhere from granting its administration by accident.
 *
 * Whoever changes a trust anchor can assume every role that trusts it. A policy such as
 * PowerUserAccess allows all services but IAM, and its author meant to withhold that power. Real
 * requests, ExplainAccess and the policy simulation share this rule. Worker threads. */
#ifndef API_ACCESS_ANYWHERE_ACCESS_H
#define API_ACCESS_ANYWHERE_ACCESS_H

#include "model/access.h"

/* Applies to an allowed request that changes a resource of Roles Anywhere. The caller's policies,
 * its boundary and its session policies must each either name the service in an Allow of the
 * action, or allow iam:PassRole for every role.
 *
 * If the rule refuses, the function replaces *decision, sets *request to the refused iam:PassRole,
 * and returns a sentence that explains the rule. Otherwise it changes nothing and returns NULL. */
const char *anywhere_access_narrow(const struct access_policies *policies,
                                   struct policy_request *request,
                                   struct access_decision *decision);

#endif

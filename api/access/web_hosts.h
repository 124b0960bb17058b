/* The operator's list of hosts that this node may call for identity providers created through IAM.
 * Pure, any thread. For example:
 *
 *     token.actions.githubusercontent.com, *.example.com, k8s.internal:6443
 *
 * A host name, with a port unless that is 443, allows the host even in a private network. A
 * wildcard pattern allows only port 443 of public addresses. */
#ifndef API_ACCESS_WEB_HOSTS_H
#define API_ACCESS_WEB_HOSTS_H

#include "base/check.h"

#include <stdbool.h>

/* Returns false unless `url` is an allowed https URL. *ret_public: its address must be public. */
MUSTCHECK bool web_hosts_allow(const char *hosts, const char *url, bool *ret_public);

#endif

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

/* Returns whether `url` is an https URL that the list `hosts` allows. *ret_public is set if only a
 * wildcard matched, in which case the caller may connect only to a public IP address. */
MUSTCHECK bool web_hosts_allow(const char *hosts, const char *url, bool *ret_public);

#endif

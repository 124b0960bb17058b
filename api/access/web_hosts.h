/* Matches URLs against the operator's list of hosts that this node may contact for identity
 * providers created through IAM. The functions have no side effects, and any thread may call them.
 * An example list:
 *
 *     token.actions.githubusercontent.com, *.example.com, k8s.internal:6443
 *
 * An exact entry allows its host even at a private IP address, and must include the port unless the
 * port is 443. A wildcard entry allows only public IP addresses, and only port 443. */
#ifndef API_ACCESS_WEB_HOSTS_H
#define API_ACCESS_WEB_HOSTS_H

#include "base/check.h"

#include <stdbool.h>

/* Returns whether `url` is an https URL that the list `hosts` allows. *ret_public is set if only a
 * wildcard matched, in which case the caller may connect only to a public IP address. */
MUSTCHECK bool web_hosts_allow(const char *hosts, const char *url, bool *ret_public);

#endif

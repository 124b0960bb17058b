/* Chooses the HTTP proxy for a call to an outside service.
 *
 * A process has no proxy until one of the functions below sets one. They must run before other
 * threads make calls; the rest may be used by any thread. Loopback addresses are always called
 * directly, because a proxy would connect to its own machine. Calls between nodes and regions never
 * ask this module. */
#ifndef NET_PROXY_H
#define NET_PROXY_H

#include "base/errc.h"
#include "base/limits.h"

#include <stdbool.h>

enum { PROXY_URL = 1024 };

struct proxy {
    /* With its port, and maybe with a password: never print it. "": the value is invalid, and calls
     * through this proxy fail. */
    char url[PROXY_URL];
    /* For messages: "host:port", or the name of the variable whose value is invalid. */
    char name[LIMIT_ADDRESS + 16];
};

/* Reads "[http[s]://][USER:PASSWORD@]HOST[:PORT]". `origin` names the variable that held `text`. */
void proxy_read(const char *text, const char *origin, struct proxy *ret);

/* Follows https_proxy, http_proxy and no_proxy as AWS's CLI does: a variable in lower case
 * overrides the one in upper case, even if it is empty. */
void proxy_follow_environment(void);
/* Returns NULL for a valid value of [outbound] proxy, or else what is wrong with it. Static. */
const char *proxy_check_setting(const char *setting);
/* Follows [outbound] proxy and no_proxy, and nothing else. An empty `setting` means no proxy.
 * Copies both. */
void proxy_follow_settings(const char *setting, const char *no_proxy);
/* The arguments of the last proxy_follow_settings, for a child process of the server. Static. */
struct proxy_settings {
    char proxy[PROXY_URL];
    char no_proxy[PROXY_URL]; /* as large as a setting */
};
const struct proxy_settings *proxy_settings(void);
/* Follows the settings unless the process has a proxy already. It is for commands that call a
 * node's bucket. */
void proxy_fall_back_to_settings(const char *setting, const char *no_proxy);

/* Returns the proxy for `url`, or NULL for a direct call. Static. */
const struct proxy *proxy_for(const char *url);

#endif

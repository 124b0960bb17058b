/* Chooses the HTTP proxy for a call to an outside service.
 *
 * A process has no proxy until it calls proxy_follow_* or proxy_fall_back_to_settings, which must
 * happen before other threads make calls. Any thread may use the other functions. Loopback
 * addresses are always called directly, because a proxy would connect to its own machine. Calls
 * between nodes and regions never use a proxy. */
#ifndef NET_PROXY_H
#define NET_PROXY_H

#include "base/errc.h"
#include "base/limits.h"

#include <stdbool.h>

enum { PROXY_URL = 1024 };

struct proxy {
    /* The URL may contain a password, so never print it. It is "" if the configured value is
     * invalid; calls through this proxy then fail. */
    char url[PROXY_URL];
    /* The name for messages: "host:port", or the name of the variable whose value is invalid. */
    char name[LIMIT_ADDRESS + 16];
};

/* Reads "[http[s]://][USER:PASSWORD@]HOST[:PORT]". `origin` names the variable that held `text`. */
void proxy_read(const char *text, const char *origin, struct proxy *ret);

/* Takes the proxy from https_proxy, http_proxy and no_proxy, as AWS's CLI does. A lower-case
 * variable overrides its upper-case form, even if the lower-case variable is empty. */
void proxy_follow_environment(void);
/* Returns NULL for a valid value of [outbound] proxy, or else a static error message. */
const char *proxy_check_setting(const char *setting);
/* Takes the proxy only from the settings `[outbound] proxy` and `no_proxy`, and copies both
 * strings. An empty `setting` means no proxy. */
void proxy_follow_settings(const char *setting, const char *no_proxy);
/* The arguments of the last proxy_follow_settings, which the server passes to its child
 * processes. */
struct proxy_settings {
    char proxy[PROXY_URL];
    char no_proxy[PROXY_URL];
};
const struct proxy_settings *proxy_settings(void);
/* Calls proxy_follow_settings unless the process already has a proxy. This is for commands that
 * access a node's backup bucket. */
void proxy_fall_back_to_settings(const char *setting, const char *no_proxy);

/* Returns the proxy for `url`, in static memory, or NULL for a direct call. */
const struct proxy *proxy_for(const char *url);

#endif

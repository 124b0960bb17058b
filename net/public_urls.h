/* The URLs at which clients reach the deployment (docs/endpoint.md).
 *
 * A list is separated by commas. Its first URL is the current one, and the others are former URLs
 * that still work. Any thread may call these functions. */
#ifndef NET_PUBLIC_URLS_H
#define NET_PUBLIC_URLS_H

#include "crypto/tls/tls.h"

#include <string.h>

#define SETTING_PUBLIC_URL     "api.public_url"
#define SETTING_TLS_NAMES      "api.tls_names"
/* The stored setting SETTING_AUTHORITY + ID stands for an authority that clients trust. */
#define SETTING_AUTHORITY      "authority."
/* This id stands for the certificates in each node's [peer] ca. */
#define AUTHORITY_DEPLOYMENT   "deployment"

/* A request has this keyword in its member `how` if the operator accepts that machines are locked
 * out. The commands have an option of the same name. */
#define HOW_ACCEPT_LOCKOUT     "accept-lockout"

/* The response to /health has this header. Its value changes with the public URLs and with the
 * authorities, so a machine can tell without a signed request whether it must fetch them. */
#define ENDPOINT_DIGEST_HEADER "x-redoubt-endpoint"

enum { PUBLIC_URL = 256, PUBLIC_URLS_MAX = 4, PUBLIC_URLS = PUBLIC_URLS_MAX * PUBLIC_URL };
enum {
    ENDPOINT_DIGEST = 16,
    MACHINE_URLS = 4096 /* the size of the list that a machine reports */
};

struct public_url {
    char text[PUBLIC_URL]; /* in lower case, without a default port or a trailing slash */
    char host[PUBLIC_URL]; /* without the port */
    bool is_https;
};

static inline bool setting_is_authority(const char *name) {
    return strncmp(name, SETTING_AUTHORITY, strlen(SETTING_AUTHORITY)) == 0;
}

/* The first half of a digest depends only on the stored URLs, so it is equal on all current nodes.
 * Returns true if these halves are equal. `reported` may be NULL. */
static inline bool public_urls_are_unchanged(const char *reported, const char *present) {
    return reported != NULL && strncmp(reported, present, ENDPOINT_DIGEST / 2) == 0;
}

/* Returns false unless the text is a scheme, a host and optionally a port. */
MUSTCHECK bool public_url_read(const char *text, size_t len, struct public_url *ret);
/* Reads the next valid URL, and advances *list. Returns false at the end. *list may be NULL. */
bool public_urls_next(const char **list, struct public_url *ret);
bool public_urls_have(const char *list, const char *url);
/* Appends the hosts of the https URLs in `urls`, and those in `names`. Both may be NULL. */
void public_hosts_add(const char *urls, const char *names, char hosts[TLS_HOSTS_MAX + 1]);
/* Returns NULL, or the reason why the text is not a valid list. */
const char *public_urls_fault(const char *list);

#endif

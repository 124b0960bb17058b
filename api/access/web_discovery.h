/* Reads an identity provider's discovery document (OpenID Connect Discovery 1.0). No I/O. Any
 * thread. */
#ifndef API_ACCESS_WEB_DISCOVERY_H
#define API_ACCESS_WEB_DISCOVERY_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>

enum { WEB_PLACE_MAX = 1024 }; /* bounds a URL or a path */

/* All URLs are https. */
struct web_endpoints {
    char authorization[WEB_PLACE_MAX + 1];
    char token[WEB_PLACE_MAX + 1];
    char keys[WEB_PLACE_MAX + 1];
    char userinfo[WEB_PLACE_MAX + 1];                   /* empty if the provider has none */
    char scopes[sizeof("openid profile email groups")]; /* the ones that the provider supports */
    bool posts_secret; /* the client secret goes into the body, instead of Basic authentication */
    bool names_issuer; /* authorization responses have the parameter "iss" (RFC 9207) */
};

/* `issuer` is the issuer's URL without "https://". */
void web_discovery_url(const char *issuer, char ret[WEB_PLACE_MAX + 1]);
/* ERR_CORRUPT: the text is not the document of `issuer`, or it names no key set. With
 * `needs_flow`, it must also have the endpoints of the authorization code flow. */
MUSTCHECK enum errc web_discovery_read(const void *text, size_t len, const char *issuer,
                                       bool needs_flow, struct web_endpoints *ret, struct err *err);

#endif

/* One entry of the file that [identity] web_providers names (docs/sessions.md):
 *
 *     {"issuer": "https://token.actions.githubusercontent.com", "account": "123456789012",
 *      "audiences": ["sts.amazonaws.com"], "keys": "github.json"}
 *
 * "keys" is the path or https URL of the key set. Without it, the issuer's discovery document
 * names the URL. For a URL, "ca" may name a CA file that replaces
 * the system's CAs, and "bearer_token_file" may name a token that is sent only to that URL.
 *
 * "console" lets people sign in by the authorization code flow (sign_in_settings.h). With it,
 * "audiences" is optional. "sign_in" is the authorization endpoint for the older
 * implicit flow, in which people assume "role" and the first audience is the client id.
 *
 * An entry never changes after it was read, so threads may share it. */
#ifndef API_ACCESS_WEB_PROVIDER_H
#define API_ACCESS_WEB_PROVIDER_H

#include "api/access/sign_in_settings.h"
#include "api/access/web_discovery.h"
#include "base/buf.h"
#include "base/limits.h"
#include "base/wipe.h"

enum { WEB_ISSUER_MAX = 255, WEB_AUDIENCE_MAX = 255 };

struct web_provider {
    char issuer[WEB_ISSUER_MAX + 1];
    char account[LIMIT_ACCOUNT + 1];
    char (*audiences)[WEB_AUDIENCE_MAX + 1]; /* owned */
    size_t n_audiences;
    char place[WEB_PLACE_MAX + 1];   /* the path or URL of the key set; empty: use discovery */
    char ca[WEB_PLACE_MAX + 1];      /* CA file for the provider; empty for the system's CAs */
    char bearer[WEB_PLACE_MAX + 1];  /* file with a bearer token for `place`; may be empty */
    char sign_in[WEB_PLACE_MAX + 1]; /* the URL for the implicit flow; may be empty */
    char role[WEB_PLACE_MAX + 1];    /* the role that people assume in the implicit flow */
    struct sign_in_settings console;
    char secret[WEB_PLACE_MAX + 1]; /* file with the console's client secret; may be empty */
};

/* Fills a zeroed *ret, which the caller releases even after an error. `path` is the providers'
 * file, against whose folder relative paths are resolved. */
MUSTCHECK enum errc web_provider_read(const json_t *json, const char *path,
                                      struct web_provider *ret, struct err *err);
void web_provider_fini(struct web_provider *provider);

bool web_place_is_url(const char *place);
/* Appends the separator `before`, and a JSON object with the provider's sign-in settings for the
 * console. If the provider is not set up for the console, appends nothing and returns false. */
bool web_provider_write(const struct web_provider *provider, const char *before, struct buf *out);

/* These functions read a file anew for each use, so that it can be replaced. The text in *ret ends
 * with a NUL. *ret stays empty if no file is configured, and the caller releases it even after an
 * error. */
MUSTCHECK enum errc web_provider_bearer_token(const struct web_provider *provider,
                                              struct secret *ret, struct err *err);
MUSTCHECK enum errc web_provider_client_secret(const struct web_provider *provider,
                                               struct secret *ret, struct err *err);

#endif

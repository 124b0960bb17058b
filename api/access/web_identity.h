/* Verifies the signed tokens of OpenID Connect providers. A file lists the providers that each
 * account trusts, as {"providers": [...]} (api/access/web_provider.h).
 *
 * Verification never blocks: web_providers_refresh fetches keys on another thread. A token with an
 * unknown key id triggers an early refresh (OpenID Connect Core 10.1.1). Any thread. */
#ifndef API_ACCESS_WEB_IDENTITY_H
#define API_ACCESS_WEB_IDENTITY_H

#include "api/access/web_claims.h"
#include "api/access/web_conditions.h"
#include "api/access/web_issuers.h"
#include "api/access/web_provider.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct web_providers;

/* Returns owned. Key sets in files are read now and must exist. Key sets at URLs are fetched by the
 * first refresh. An empty `path` means that no file is configured. */
MUSTCHECK enum errc web_providers_load(const char *path, struct web_providers **ret,
                                       struct err *err);
void web_providers_free(struct web_providers *providers); /* accepts NULL */
/* Adds trust in providers created through IAM, and takes ownership of `issuers`. Must be called
 * before any token is verified. */
void web_providers_add_issuers(struct web_providers *providers, struct web_issuers *issuers);
/* Appends the console's sign-in providers as comma-separated JSON objects. Accepts NULL. */
void web_providers_write(const struct web_providers *providers, struct buf *out);
/* Sets the callback that requests an early refresh when a token has an unknown key id. It is called
 * at most once per LIMIT_WEB_ASK_MS for each provider. Set it before verifying any token. */
void web_providers_on_wanted(struct web_providers *providers, void (*wake)(void *arg), void *arg);
/* Fetches the keys of all providers or, with `only_wanted`, of those that await an early refresh. A
 * failure is logged and keeps the previous keys. Setting *is_stopping aborts the refresh, even if a
 * server hangs. `is_stopping` may be NULL. */
void web_providers_refresh(struct web_providers *providers, bool only_wanted,
                           const atomic_bool *is_stopping);

/* The content of a verified token. It lives in the arena. */
struct web_identity {
    const char *provider; /* the provider's ARN */
    const char *issuer;   /* without "https://"; the prefix of the condition keys */
    const char *subject;
    const char *audience;     /* the claim "azp" if present, else the accepted entry of "aud" */
    struct web_claims claims; /* session tags, source identity and allowed roles */
    struct web_conditions conditions;
};

/* Verifies the signature, issuer, audience, subject and times. `account` must trust the issuer, in
 * `providers` or in the directory of `view`; both may be NULL. Errors, with AWS's messages:
 * ERR_INVALID_IDENTITY_TOKEN, ERR_EXPIRED_WEB_IDENTITY, ERR_REJECTED_CLAIM. While the key is being
 * fetched, the error is ERR_IDP_COMMUNICATION, and the caller should try again. */
MUSTCHECK enum errc web_identity_check(struct web_providers *providers, const struct view *view,
                                       const char *account, const struct secret *token,
                                       int64_t now_ms, struct arena *arena,
                                       struct web_identity *ret, struct err *err);

/* --- The console's sign-in by the authorization code flow --- */

bool web_providers_have_console(const struct web_providers *providers);
/* Returns true if the console also has the code flow with another issuer than that of `provider`.
 */
bool web_providers_have_other_console(const struct web_providers *providers,
                                      const struct web_provider *provider);
/* Returns the provider if it has the member "console", and otherwise NULL. Accepts NULL. */
const struct web_provider *web_providers_find_console(struct web_providers *providers,
                                                      const char *account, const char *issuer);
/* Returns false if the provider's discovery document has not been fetched yet. */
MUSTCHECK bool web_providers_endpoints(struct web_providers *providers,
                                       const struct web_provider *provider,
                                       struct web_endpoints *ret);
/* Fetches the provider's discovery document and keys now. This function blocks. */
MUSTCHECK enum errc web_providers_update(struct web_providers *providers,
                                         const struct web_provider *provider,
                                         const atomic_bool *is_cancelled, struct err *err);
/* Verifies an ID token for the console's client, and returns its claims, owned.
 * ERR_IDP_COMMUNICATION means that no known key has signed the token. */
MUSTCHECK enum errc web_identity_check_console(struct web_providers *providers,
                                               const struct web_provider *provider,
                                               const struct secret *token, const char *nonce,
                                               int64_t now_ms, json_t **ret, struct err *err);
/* `claims` must be those of a verified token. Errors: see web_claims_read. */
MUSTCHECK enum errc web_identity_of_claims(const char *account, const char *audience,
                                           const json_t *claims, struct arena *arena,
                                           struct web_identity *ret, struct err *err);

#endif

/* Verifies the signed tokens of OpenID Connect providers. A file lists the providers that each
 * account trusts:
 *
 *     {"providers": [{"issuer": "https://token.actions.githubusercontent.com",
 *                     "account": "123456789012", "audiences": ["sts.amazonaws.com"],
 *                     "keys": "github.json"}]}
 *
 * "keys" is the path or https URL of the key set. For a URL, "ca" may name a CA file that replaces
 * the system's CAs, and "bearer_token_file" may name a token that is sent only to that URL.
 * "sign_in" is the provider's authorization endpoint for the console. Console users assume "role",
 * and the first audience is the console's client id.
 *
 * Verification never blocks: web_providers_refresh fetches keys on another thread. A token with an
 * unknown key id triggers an early refresh (OpenID Connect Core 10.1.1). Any thread. */
#ifndef API_ACCESS_WEB_IDENTITY_H
#define API_ACCESS_WEB_IDENTITY_H

#include "api/access/web_claims.h"
#include "api/access/web_conditions.h"
#include "api/access/web_issuers.h"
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
 * fetched, the error is ERR_IDP_COMMUNICATION, which clients retry. */
MUSTCHECK enum errc web_identity_check(struct web_providers *providers, const struct view *view,
                                       const char *account, const struct secret *token,
                                       int64_t now_ms, struct arena *arena,
                                       struct web_identity *ret, struct err *err);

#endif

/* Identities of the web: who an OpenID Connect provider says that somebody is, in a signed token.
 *
 * Which providers are believed, by which accounts, is a file:
 *
 *     {"providers": [{"issuer": "https://token.actions.githubusercontent.com",
 *                     "account": "123456789012",
 *                     "audiences": ["sts.amazonaws.com"],
 *                     "keys": "github.json"}]}
 *
 * `keys` is a file with the provider's key set, beside that one, or an https URL of it; then `ca`
 * may name a file of the authorities that the URL's server is believed by, instead of the system's.
 * "bearer_token_file" names a file with a token that is sent to that URL, and nowhere else.
 * People sign in to the console at "sign_in", the provider's authorization endpoint, and become
 * "role"; the first audience is the client's id there.
 *
 * Keys are read anew by web_providers_refresh, on a thread that may wait; checks never wait. A
 * token that names an unknown key asks for that at once (OpenID Connect Core 10.1.1). Any thread.
 */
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

/* Returns owned. Key sets in files are read now, and must be there; those of URLs with the first
 * refresh. `path` "": there is no such file. */
MUSTCHECK enum errc web_providers_load(const char *path, struct web_providers **ret,
                                       struct err *err);
void web_providers_free(struct web_providers *providers); /* NULL is fine */
/* Providers that accounts have through IAM are believed besides. Takes `issuers`, before any check.
 */
void web_providers_add_issuers(struct web_providers *providers, struct web_issuers *issuers);
/* Where people can sign in, as JSON objects between commas; appended. `providers` NULL: nowhere. */
void web_providers_write(const struct web_providers *providers, struct buf *out);
/* Before any check: `wake` is called, by a check, when keys are wanted before their time, every
 * LIMIT_WEB_ASK_MS at most for each provider. Without it an unknown key is just unknown. */
void web_providers_on_wanted(struct web_providers *providers, void (*wake)(void *arg), void *arg);
/* Of all providers, or of those whose keys are wanted. Keys that cannot be had leave the former
 * ones in force, and a warning in the log. `is_stopping` (may be NULL) ends it soon, whatever the
 * providers' servers do. */
void web_providers_refresh(struct web_providers *providers, bool only_wanted,
                           const atomic_bool *is_stopping);

/* What a token says that is true; in the arena. */
struct web_identity {
    const char *provider; /* ARN */
    const char *issuer;   /* without https://: what condition keys begin with */
    const char *subject;
    const char *audience;     /* the claim "azp" if the token has one, else our entry of "aud" */
    struct web_claims claims; /* of the session */
    struct web_conditions conditions;
};

/* The signature, by a key of the provider that `account` believes, by the file or by the directory
 * in `view` (may be NULL); then issuer, audience, subject and times. ERR_INVALID_IDENTITY_TOKEN,
 * ERR_EXPIRED_WEB_IDENTITY, ERR_REJECTED_CLAIM with the service's sentences; ERR_IDP_COMMUNICATION,
 * which clients try again: its key is being fetched. `providers` NULL: none is believed. */
MUSTCHECK enum errc web_identity_check(struct web_providers *providers, const struct view *view,
                                       const char *account, const struct secret *token,
                                       int64_t now_ms, struct arena *arena,
                                       struct web_identity *ret, struct err *err);

#endif

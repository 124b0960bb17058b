/* Caches the keys of identity providers that were created through IAM (open_id_provider.h). The
 * issuer's discovery document (OpenID Connect Discovery 1.0) gives the URL of the keys.
 *
 * A provider's keys are fetched when its first token arrives, and only from hosts that the operator
 * allows (web_hosts.h). The keys are refreshed while tokens keep arriving, and are dropped after
 * LIMIT_WEB_IDLE_S without a token. They are not used if the last fetch attempt is older than
 * LIMIT_WEB_STALE_S, or if the provider was recreated or its thumbprints changed.
 *
 * Keys are cached per account, so one account's thumbprints cannot affect another account. A full
 * cache evicts the least recently used provider. Any thread may call these functions. */
#ifndef API_ACCESS_WEB_ISSUERS_H
#define API_ACCESS_WEB_ISSUERS_H

#include "api/access/web_keys.h"
#include "storage/directory.h"

#include <stdatomic.h>

struct web_issuers;

/* `hosts` is borrowed. The caller owns the result, which is NULL if memory runs out. */
struct web_issuers *web_issuers_new(const char *hosts);
void web_issuers_free(struct web_issuers *issuers); /* accepts NULL */
/* Sets the callback that requests a refresh. Call before the first web_issuers_ask. */
void web_issuers_on_wanted(struct web_issuers *issuers, void (*wake)(void *arg), void *arg);
/* Fetches the keys that web_issuers_ask has requested. If `all` is set, also refreshes all cached
 * keys that are still in use. This function blocks, and only one thread may call it. */
void web_issuers_refresh(struct web_issuers *issuers, bool all, const atomic_bool *is_stopping);

/* web_issuers_ask verifies a token by calling `ask` with the provider's keys. `key_id` may be NULL;
 * an unknown id triggers a fetch. Errors: ERR_INVALID_IDENTITY_TOKEN if verification fails,
 * ERR_IDP_COMMUNICATION while the keys are being fetched, and ERR_ACCESS_DENIED if the host is not
 * allowed or `issuers` is NULL. */
typedef bool web_keys_fn(void *arg, const struct web_keys *keys);
MUSTCHECK enum errc web_issuers_ask(struct web_issuers *issuers,
                                    const Redoubt__OpenIdProvider *provider, int64_t now_ms,
                                    const char *key_id, web_keys_fn *ask, void *arg);

#endif

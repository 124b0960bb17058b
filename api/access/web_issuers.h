/* Keys of the identity providers that accounts have through IAM (open_id_provider.h): the issuer's
 * discovery document (OpenID Connect Discovery 1.0) says where they are.
 *
 * A provider's keys are fetched when the first token asks for them, from hosts that the operator
 * allows (web_hosts.h). They are refreshed until no token has come for LIMIT_WEB_IDLE_S, and then
 * dropped. They verify nothing if the last attempt to fetch them is older than LIMIT_WEB_STALE_S,
 * or if the provider was created again or got other thumbprints.
 *
 * Each account has its own, so that nobody's thumbprints vouch for another. Of many providers those
 * that were asked for last are kept. Any thread. */
#ifndef API_ACCESS_WEB_ISSUERS_H
#define API_ACCESS_WEB_ISSUERS_H

#include "api/access/web_keys.h"
#include "storage/directory.h"

#include <stdatomic.h>

struct web_issuers;

/* `hosts` is borrowed. Returns owned; NULL without memory. */
struct web_issuers *web_issuers_new(const char *hosts);
void web_issuers_free(struct web_issuers *issuers); /* NULL is fine */
/* Before any question: called when keys are wanted. */
void web_issuers_on_wanted(struct web_issuers *issuers, void (*wake)(void *arg), void *arg);
/* Fetches the keys that are wanted, or with `all` the keys of all providers that are not idle. On
 * one thread, which may wait. */
void web_issuers_refresh(struct web_issuers *issuers, bool all, const atomic_bool *is_stopping);

/* Do the provider's keys say yes? `key_id`: of the token, which may be of a newer one; NULL: none.
 * ERR_INVALID_IDENTITY_TOKEN: no; ERR_IDP_COMMUNICATION: its keys are being fetched;
 * ERR_ACCESS_DENIED: its host may not be called. `issuers` NULL: none may. */
typedef bool web_keys_fn(void *arg, const struct web_keys *keys);
MUSTCHECK enum errc web_issuers_ask(struct web_issuers *issuers,
                                    const Redoubt__OpenIdProvider *provider, int64_t now_ms,
                                    const char *key_id, web_keys_fn *ask, void *arg);

#endif

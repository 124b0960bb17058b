/* Owns the trusted OpenID Connect providers and the threads that fetch their keys. Providers come
 * from [identity] web_providers, or are created through IAM. */
#ifndef SERVER_WEB_IDENTITIES_H
#define SERVER_WEB_IDENTITIES_H

#include "api/access/web_identity.h"
#include "api/access/web_issuers.h"
#include "api/sign_in_calls.h"
#include "base/ticker.h"
#include "server/config/config.h"

/* Must be zeroed before web_identities_open, and must not move afterwards. */
struct web_identities {
    struct web_providers *providers; /* owned; NULL if no provider can be trusted */
    struct web_issuers *issuers;     /* owned by `providers`; NULL without provider_hosts */
    struct sign_in_calls *sign_ins;  /* owned; NULL unless a provider has the code flow */
    struct ticker refresh, issuers_refresh;
    uint64_t refresh_ms, issuers_refresh_ms; /* time of the next full refresh */
};

MUSTCHECK enum errc web_identities_open(struct web_identities *identities,
                                        const struct config *config, struct err *err);
/* Tells the threads to stop fetching. Does not wait for them. */
void web_identities_stop(struct web_identities *identities);
/* Accepts a zeroed or partly opened struct. */
void web_identities_close(struct web_identities *identities);

#endif

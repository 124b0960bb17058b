/* Owns the trusted OpenID Connect providers and the threads that fetch their keys. Providers come
 * from [identity] web_providers, or are created through IAM. Main thread. */
#ifndef SERVER_WEB_IDENTITIES_H
#define SERVER_WEB_IDENTITIES_H

#include "api/access/web_identity.h"
#include "api/access/web_issuers.h"
#include "base/ticker.h"

#include <time.h>

struct web_identities {
    struct web_providers *providers; /* owned; NULL if no provider can be trusted */
    struct web_issuers *issuers;     /* owned by `providers`; NULL without provider_hosts */
    struct ticker refresh, issuers_refresh;
    uint64_t refresh_ms, issuers_refresh_ms; /* time of the next full refresh */
    const char *path;
    struct timespec file_changed;
};

/* Borrows the two settings, which may be empty. The caller owns *ret, even after an error. */
MUSTCHECK enum errc web_identities_open(const char *path, const char *hosts,
                                        struct web_identities **ret, struct err *err);
/* Returns true if the providers' file has changed since it was read. */
bool web_identities_are_outdated(const struct web_identities *identities);
/* Tells the threads to end, and does not wait for them. Requests may still use the providers.
 * Accepts NULL. */
void web_identities_stop(struct web_identities *identities);
/* Accepts NULL. */
void web_identities_free(struct web_identities *identities);

#endif

#include "server/administrators.h"

#include "api/console_links.h"
#include "api/listeners/admin_listener.h"
#include "api/watched_reads.h"
#include "base/world.h"
#include "crypto/sigv4/credentials.h"

#include <string.h>

/* If [api] administrators is not set, the account that owns the keys in the credentials file
 * administers the region. If those keys belong to several accounts, no account does. */
const char *administrators_of(const struct config *config, const struct credentials *credentials) {
    const char *usual = credentials_account(credentials);

    return config->administrators[0] != '\0' ? config->administrators : usual != NULL ? usual : "";
}

/* A reload never clears `service->admin_ops`, because a running request may still use it. Setting
 * `accounts` to "-" still disables administration, because "-" matches no account. */
void administrators_appoint(struct service *service, const char *accounts) {
    service->administrators = accounts;
    if (strcmp(accounts, "-") != 0) {
        service->admin_ops = admin_ops;
    }
}

enum errc administrators_open(struct service *service, struct err *err) {
    service->console_links = console_links_new(world_system());
    service->watched_reads = watched_reads_new();
    return service->console_links != NULL && service->watched_reads != NULL
               ? OK
               : err_default(err, ERR_NO_MEMORY);
}

void administrators_close(struct service *service) {
    console_links_free(service->console_links);
    watched_reads_free(service->watched_reads);
}

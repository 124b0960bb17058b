#include "server/web_identities.h"

#include "base/limits.h"
#include "base/world.h"

/* Refreshes the providers' signing keys periodically, because providers rotate them. A token with
 * an unknown key id wakes this thread early, because the provider may just have added that key. */
static uint64_t refresh_keys(void *arg) {
    struct web_identities *identities = arg;
    const uint64_t now_ms = world_mono_ms(world_system());
    const bool all = now_ms >= identities->refresh_ms;

    if (all) {
        identities->refresh_ms = now_ms + LIMIT_WEB_REFRESH_S * 1000;
    }
    web_providers_refresh(identities->providers, !all, &identities->refresh.is_stopping);
    return identities->refresh_ms - now_ms;
}

static void on_keys_wanted(void *refresh) {
    ticker_wake(refresh);
}

/* Providers that were created through IAM are refreshed on a separate thread, so that a slow one
 * cannot delay the providers of [identity] web_providers. */
static uint64_t refresh_issuers(void *arg) {
    struct web_identities *identities = arg;
    const uint64_t now_ms = world_mono_ms(world_system());
    const bool all = now_ms >= identities->issuers_refresh_ms;

    if (all) {
        identities->issuers_refresh_ms = now_ms + LIMIT_WEB_REFRESH_S * 1000;
    }
    web_issuers_refresh(identities->issuers, all, &identities->issuers_refresh.is_stopping);
    return identities->issuers_refresh_ms - now_ms;
}

static enum errc start_issuers(struct web_identities *identities, const struct config *config,
                               struct err *err) {
    if (config->provider_hosts[0] == '\0') {
        return OK;
    }
    identities->issuers = web_issuers_new(config->provider_hosts);
    if (identities->issuers == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    web_providers_add_issuers(identities->providers, identities->issuers);
    web_issuers_on_wanted(identities->issuers, on_keys_wanted, &identities->issuers_refresh);
    ticker_start(&identities->issuers_refresh, "web-issuers", 0, refresh_issuers, identities);
    return OK;
}

enum errc web_identities_open(struct web_identities *identities, const struct config *config,
                              struct err *err) {
    enum errc code;

    if (config->web_providers[0] == '\0' && config->provider_hosts[0] == '\0') {
        return OK;
    }
    code = web_providers_load(config->web_providers, &identities->providers, err);
    if (code == OK && config->web_providers[0] != '\0') {
        web_providers_on_wanted(identities->providers, on_keys_wanted, &identities->refresh);
        ticker_start(&identities->refresh, "web-keys", 0, refresh_keys, identities);
    }
    if (code == OK && web_providers_have_console(identities->providers)) {
        identities->sign_ins = sign_in_calls_new(identities->providers);
        code = identities->sign_ins != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code == OK ? start_issuers(identities, config, err) : code;
}

void web_identities_stop(struct web_identities *identities) {
    sign_in_calls_stop(identities->sign_ins);
    ticker_stop(&identities->refresh);
    ticker_stop(&identities->issuers_refresh);
}

void web_identities_close(struct web_identities *identities) {
    sign_in_calls_free(identities->sign_ins);
    ticker_join(&identities->refresh);
    ticker_join(&identities->issuers_refresh);
    web_providers_free(identities->providers);
}

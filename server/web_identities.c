#include "server/web_identities.h"

#include "base/limits.h"
#include "base/world.h"

#include <stdlib.h>
#include <sys/stat.h>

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

static enum errc start_issuers(struct web_identities *identities, const char *hosts,
                               struct err *err) {
    if (hosts[0] == '\0') {
        return OK;
    }
    identities->issuers = web_issuers_new(hosts);
    if (identities->issuers == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    web_providers_add_issuers(identities->providers, identities->issuers);
    web_issuers_on_wanted(identities->issuers, on_keys_wanted, &identities->issuers_refresh);
    ticker_start(&identities->issuers_refresh, "web-issuers", 0, refresh_issuers, identities);
    return OK;
}

static struct timespec time_of_change(const char *path) {
    struct stat st;

    return stat(path, &st) == 0 ? st.st_ctim : (struct timespec){.tv_sec = 0};
}

enum errc web_identities_open(const char *path, const char *hosts, struct web_identities **ret,
                              struct err *err) {
    struct web_identities *identities = *ret = calloc(1, sizeof(*identities));

    if (identities == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
        return ERR_NO_MEMORY;
    }
    identities->path = path;
    identities->file_changed = time_of_change(path);
    if (path[0] == '\0' && hosts[0] == '\0') {
        return OK;
    }
    const enum errc code = web_providers_load(path, &identities->providers, err);

    if (code == OK && path[0] != '\0') {
        web_providers_on_wanted(identities->providers, on_keys_wanted, &identities->refresh);
        ticker_start(&identities->refresh, "web-keys", 0, refresh_keys, identities);
    }
    return code == OK ? start_issuers(identities, hosts, err) : code;
}

bool web_identities_are_outdated(const struct web_identities *identities) {
    const struct timespec changed = time_of_change(identities->path);

    return changed.tv_sec != identities->file_changed.tv_sec ||
           changed.tv_nsec != identities->file_changed.tv_nsec;
}

void web_identities_stop(struct web_identities *identities) {
    if (identities != NULL) {
        ticker_stop(&identities->refresh);
        ticker_stop(&identities->issuers_refresh);
    }
}

void web_identities_free(struct web_identities *identities) {
    if (identities != NULL) {
        ticker_join(&identities->refresh);
        ticker_join(&identities->issuers_refresh);
        web_providers_free(identities->providers);
        free(identities);
    }
}

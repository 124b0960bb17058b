#include "server/live_settings.h"

#include "base/log.h"
#include "server/administrators.h"
#include "server/config/root_credentials.h"

#include <stdlib.h>
#include <string.h>

/* One version of the reloadable settings. It is immutable once other threads can see it. */
struct generation {
    struct generation *older;
    struct credentials *credentials; /* owned, unless `older` has the same pointer */
    struct tls_files peer_files;     /* points to the three paths below */
    char peer_ca[CONFIG_TEXT], peer_cert[CONFIG_TEXT], peer_key[CONFIG_TEXT];
    char administrators[CONFIG_TEXT];
};

struct leftover {
    struct leftover *next;
    void *object;
    void (*release)(void *object); /* `free` for a text */
};

static bool has_texts(const struct generation *generation, const struct config *config,
                      const char *administrators) {
    return strcmp(generation->peer_ca, config->peer_ca) == 0 &&
           strcmp(generation->peer_cert, config->peer_cert) == 0 &&
           strcmp(generation->peer_key, config->peer_key) == 0 &&
           strcmp(generation->administrators, administrators) == 0;
}

/* Takes ownership of `credentials` on success. */
static enum errc add_generation(struct live_settings *live, const struct config *config,
                                struct credentials *credentials, struct err *err) {
    struct generation *made;

    if (live->n_generations > LIVE_GENERATIONS) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "%d reloads have changed the credentials, the administrators or the paths "
                       "of the peer files: restart the server to change them again",
                       LIVE_GENERATIONS);
    }
    made = calloc(1, sizeof(*made));
    if (made == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    made->older = live->newest;
    made->credentials = credentials;
    made->peer_files = (struct tls_files){made->peer_ca, made->peer_cert, made->peer_key};
    memcpy(made->peer_ca, config->peer_ca, CONFIG_TEXT);
    memcpy(made->peer_cert, config->peer_cert, CONFIG_TEXT);
    memcpy(made->peer_key, config->peer_key, CONFIG_TEXT);
    (void)snprintf(made->administrators, CONFIG_TEXT, "%s", administrators_of(config, credentials));
    live->newest = made;
    live->n_generations++;
    return OK;
}

enum errc live_settings_prepare(struct live_settings *live, const struct config *config,
                                bool reads_keys, struct err *err) {
    struct credentials *credentials = NULL;
    enum errc code;

    if (config->throttle && live->throttle == NULL) {
        live->throttle = throttle_new(&config->rates);
        if (live->throttle == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
    }
    if (!reads_keys) {
        credentials = live->newest->credentials;
        return has_texts(live->newest, config, administrators_of(config, credentials))
                   ? OK
                   : add_generation(live, config, credentials, err);
    }
    code = root_credentials_load(config, &credentials, err);
    if (code != OK) {
        return code;
    }
    live->has_new_keys =
        live->newest == NULL || !credentials_equal(live->newest->credentials, credentials);
    if (live->has_new_keys ||
        !has_texts(live->newest, config, administrators_of(config, credentials))) {
        code = add_generation(live, config, credentials, err);
        credentials = code == OK ? NULL : credentials;
    }
    credentials_free(credentials);
    return code;
}

/* Quotas are not copied here, because requests read them atomically from the configuration. */
void live_settings_apply(struct live_settings *live, const struct config *config,
                         struct service *service) {
    service->credentials = live->newest->credentials;
    service->peer_ca = live->newest->peer_ca;
    administrators_appoint(service, live->newest->administrators);
    service->forward = config->forward;
    service->keeps_names = !config->peer_overwrite;
    service->stale_reads = config->stale_reads;
    if (config->throttle) {
        throttle_set_rates(live->throttle, &config->rates);
    }
    service->throttle = config->throttle ? live->throttle : NULL;
}

void live_settings_note(const struct live_settings *live, const struct config *config) {
    const struct credentials *credentials = live->newest->credentials;
    struct err err;

    if (config->credentials[0] != '\0' && !credentials_have_keys(credentials)) {
        LOG_WARN("server.credentials_deleted", F_STR("path", config->credentials),
                 F_STR("detail",
                       "the credentials file no longer exists, so its access keys are "
                       "refused. If you deleted it on purpose, remove [api] credentials too"));
    }
    if (root_credentials_note(config, credentials, &err) != OK) {
        LOG_WARN("server.root_account_not_noted", F_STR("error", err.message),
                 F_STR("detail", "the node still needs its credentials file to start"));
    }
}

const struct tls_files *live_settings_peer_files(const struct live_settings *live) {
    return &live->newest->peer_files;
}

enum errc live_settings_check_room(const struct live_settings *live, struct err *err) {
    return live->n_leftovers < LIVE_GENERATIONS
               ? OK
               : err_set(err, ERR_LIMIT_EXCEEDED,
                         "the settings have changed too often: restart the server to change them "
                         "again");
}

const char *live_settings_keep(struct live_settings *live, const char *text) {
    for (const struct leftover *kept = live->leftovers; kept != NULL; kept = kept->next) {
        if (kept->release == free && strcmp(kept->object, text) == 0) {
            return kept->object;
        }
    }
    char *copy = strdup(text);

    CHECK(copy != NULL);
    live_settings_retire(live, copy, free);
    return copy;
}

void live_settings_retire(struct live_settings *live, void *object, void (*release)(void *object)) {
    struct leftover *leftover = malloc(sizeof(*leftover));

    CHECK(leftover != NULL);
    *leftover = (struct leftover){live->leftovers, object, release};
    live->leftovers = leftover;
    live->n_leftovers++;
}

/* A part is released before the texts that it borrows, because it was retired after them. */
void live_settings_free(struct live_settings *live) {
    for (struct leftover *next; live->leftovers != NULL; live->leftovers = next) {
        next = live->leftovers->next;
        live->leftovers->release(live->leftovers->object);
        free(live->leftovers);
    }
    while (live->newest != NULL) {
        struct generation *older = live->newest->older;
        if (older == NULL || older->credentials != live->newest->credentials) {
            credentials_free(live->newest->credentials);
        }
        free(live->newest);
        live->newest = older;
    }
    throttle_free(live->throttle);
    *live = (struct live_settings){.newest = NULL};
}

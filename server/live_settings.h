/* Publishes the settings that a reload can change to the threads that serve requests.
 *
 * Requests read them from atomic members of the service, without a lock. A request may hold an old
 * pointer for any length of time, so replaced values are freed only when the server stops. Startup
 * and reload both call live_settings_prepare and then live_settings_apply. Main thread. */
#ifndef SERVER_LIVE_SETTINGS_H
#define SERVER_LIVE_SETTINGS_H

#include "api/request.h"
#include "server/config/config.h"

/* The maximum number of generations. A generation is a copy of the credentials, the administrators
 * and the [peer] certificate paths, typically 20 KiB. Each reload that changes one of them
 * allocates a new generation. The manual in config/reference.c repeats this limit. */
enum { LIVE_GENERATIONS = 1000 };

struct generation;
struct leftover;

/* Starts zeroed. */
struct live_settings {
    struct generation *newest; /* owned; head of the list of all generations */
    size_t n_generations;
    struct leftover *leftovers; /* owned; kept texts and retired parts */
    size_t n_leftovers;
    struct throttle *throttle; /* owned; NULL until throttling is first enabled */
    bool has_new_keys;         /* the last live_settings_prepare found changed access keys */
};

/* Does everything that can fail: allocates memory, and reads the credentials file if
 * `reads_keys` is set, as it must be in the first call. Does not change the service. Fails with
 * ERR_LIMIT_EXCEEDED after LIVE_GENERATIONS generations. */
MUSTCHECK enum errc live_settings_prepare(struct live_settings *live, const struct config *config,
                                          bool reads_keys, struct err *err);
/* Must follow a successful live_settings_prepare, with the same settings. */
void live_settings_apply(struct live_settings *live, const struct config *config,
                         struct service *service);
/* Records the account of the credentials file in the data folder (config/root_credentials.h). This
 * process must hold the folder's lock. A failure is logged. */
void live_settings_note(const struct live_settings *live, const struct config *config);
/* The paths of [peer] ca, cert and key for other threads. Borrowed until live_settings_free. */
const struct tls_files *live_settings_peer_files(const struct live_settings *live);
/* Call this before a change that uses the next two functions a few times. Fails with
 * ERR_LIMIT_EXCEEDED after LIVE_GENERATIONS of their calls. */
MUSTCHECK enum errc live_settings_check_room(const struct live_settings *live, struct err *err);
/* Returns a copy of `text` that lasts until live_settings_free. Equal texts share one copy. */
const char *live_settings_keep(struct live_settings *live, const char *text);
/* Takes an object that requests may still use. live_settings_free calls `release` for it. */
void live_settings_retire(struct live_settings *live, void *object, void (*release)(void *object));
/* Call only after all other threads have stopped. */
void live_settings_free(struct live_settings *live);

#endif

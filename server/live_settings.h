/* Passes the settings that a reload can change on to the threads that serve requests.
 *
 * Requests read them from atomic members of the service, without a lock. A request may hold an old
 * pointer for any time, so what a reload replaces is freed only when the server stops. A start
 * takes the same two steps as a reload. Main thread. */
#ifndef SERVER_LIVE_SETTINGS_H
#define SERVER_LIVE_SETTINGS_H

#include "api/request.h"
#include "server/config/config.h"

/* Each reload that changes the credentials, the administrators or the paths of the peer files keeps
 * a generation: some 20 KiB with a usual credentials file. config/reference.c names the number. */
enum { LIVE_GENERATIONS = 1000 };

struct generation;

/* All 0 at first. */
struct live_settings {
    struct generation *newest; /* owned, with the older ones */
    size_t n_generations;
    struct throttle *throttle; /* owned; NULL until rates are first turned on */
    bool has_new_keys;         /* the last live_settings_prepare found other access keys */
};

/* The step that can fail: reads the credentials file, and allocates. The service is unchanged.
 * ERR_LIMIT_EXCEEDED after LIVE_GENERATIONS generations. */
MUSTCHECK enum errc live_settings_prepare(struct live_settings *live, const struct config *config,
                                          struct err *err);
/* Must follow a successful live_settings_prepare, with the same settings. */
void live_settings_apply(struct live_settings *live, const struct config *config,
                         struct service *service);
/* Notes the account of the credentials file in the data folder, which this process must have locked
 * (config/root_credentials.h). A failure is logged. */
void live_settings_note(const struct live_settings *live, const struct config *config);
/* The paths of [peer] ca, cert and key for other threads. Borrowed until live_settings_free. */
const struct tls_files *live_settings_peer_files(const struct live_settings *live);
/* Once no other thread runs. */
void live_settings_free(struct live_settings *live);

#endif

/* The parts of the service that rotate secrets, as the section [rotation] of the configuration
 * says. Main thread. */
#ifndef SERVER_ROTATIONS_H
#define SERVER_ROTATIONS_H

#include "api/request.h"
#include "base/errc.h"
#include "rotation/event_hook.h"
#include "rotation/functions.h"
#include "rotation/runner.h"
#include "server/config/config.h"

/* The functions, and the webhook that is told of events: reads the files that the settings name, of
 * which errors tell. `config` is borrowed until both are freed; what was made before an error is
 * there, too. */
MUSTCHECK enum errc rotations_open(struct service *service, const struct config *config,
                                   struct err *err);
/* Its two halves. */
MUSTCHECK enum errc rotations_open_functions(struct service *service, const struct config *config,
                                             struct err *err);
MUSTCHECK enum errc rotations_open_events(struct service *service, const struct config *config,
                                          struct err *err);
/* Without its thread. `service` is borrowed: its trail is told of events. Returns owned; NULL
 * without memory. */
struct runner *rotations_runner(const struct service *service, const struct config *config);

#endif

/* Feeds systemd's watchdog (sd_watchdog_enabled(3)) for as long as /livez would answer 200. The
 * thread outlives the subsystems, because a start or a rebuild can take longer than WatchdogSec. */
#ifndef SERVER_WATCHDOG_H
#define SERVER_WATCHDOG_H

#include "api/request.h"

/* Does nothing unless systemd has enabled the watchdog for this process. */
void watchdog_start(void);
void watchdog_stop(void);
/* Sets the service whose threads are checked. It must stay valid until the next call. With NULL, as
 * during a start or a rebuild, the watchdog is fed without a check. */
void watchdog_watch(const struct service *service);

#endif

/* Tells `redoubt status` and the metrics about this node's settings. Main thread. */
#ifndef SERVER_SETTINGS_REPORT_H
#define SERVER_SETTINGS_REPORT_H

#include "server/subsystems.h"

void settings_report_publish(struct parts *parts, const struct shared_settings *stored);

#endif

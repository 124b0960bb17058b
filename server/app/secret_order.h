/* Remembers the newest version of each secret that this process has read from a failover group, so
 * that no member takes the process back to an older one. The order is that of the group's log, not
 * of the versions' dates, so a deliberate rollback of AWSCURRENT counts as newer. Thread-safe. */
#ifndef SERVER_APP_SECRET_ORDER_H
#define SERVER_APP_SECRET_ORDER_H

#include "model/json_text.h"

#include <stdbool.h>

/* Returns false if a response to GetSecretValue has an older state than an earlier response had.
 * `position` is the response's MEMBER_POSITION_HEADER, or "". `is_current` tells whether the member
 * that has answered is current. */
bool secret_order_admits(const json_t *request, const json_t *response, const char *position,
                         bool is_current);

#endif

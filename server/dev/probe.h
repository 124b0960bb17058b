/* Probes of the nodes' ports. Each call blocks for up to PROBE_MS. */
#ifndef SERVER_DEV_PROBE_H
#define SERVER_DEV_PROBE_H

#include "model/json_text.h"

enum { PROBE_MS = 500 };

/* Whether GET /health at a node's metrics listener returns 200. `ret` may be NULL. Otherwise it
 * gets the owned response, even of a node that is not ready, or NULL if there was none. */
bool probe_health(const char *host, unsigned port, json_t **ret);

/* Whether a server could listen on this local address now. */
bool probe_port_is_free(const char *host, unsigned port);

#endif

/* Probes of the nodes' ports. Each call blocks for up to PROBE_MS. */
#ifndef SERVER_DEV_PROBE_H
#define SERVER_DEV_PROBE_H

#include "model/json_text.h"

enum { PROBE_MS = 500 };

/* Returns whether GET /health at a node's metrics listener returns 200. Unless `ret` is NULL, *ret
 * receives the response body whatever the status, or NULL if there is none. The caller owns it. */
bool probe_health(const char *host, unsigned port, json_t **ret);

/* Whether a server could listen on this local address now. */
bool probe_port_is_free(const char *host, unsigned port);

#endif

/* The one port of `redoubt dev --test` (docs/reference/test-mode.md).
 *
 * The front is an HTTP server with one worker thread in the dev process. It relays each request to
 * a node of the region for which the request is signed, and hands calls of the control API to the
 * main thread. A process has one front. These functions run on the main thread. */
#ifndef SERVER_DEV_TEST_FRONT_H
#define SERVER_DEV_TEST_FRONT_H

#include "server/dev/dev_internal.h"

/* Binds the address and the port of the options, and sets dev->front. Only dev->options must be set
 * by then. Clients wait in the socket's queue until front_start. */
MUSTCHECK enum errc front_open(struct dev *dev, struct err *err);
/* Returns the bound port, which the system has chosen if --port is 0. */
unsigned front_port(const struct front *front);
/* Begins to serve. The regions, dev->test and the certificate authority must exist. */
MUSTCHECK enum errc front_start(struct dev *dev, struct err *err);
/* Copies dev->is_ready and the state of the nodes into the routing table. Requests wait while
 * is_ready is false, and its change to false ends the requests that were waiting for another
 * reason. Does nothing without a front. */
void front_update(const struct dev *dev);
/* Ends all requests and closes the port. Call control_close first. Does nothing without a front. */
void front_close(struct dev *dev);

#endif

/* Divides the open-file limit among the HTTP listeners. Clients are refused long before the node
 * runs out of descriptors for its own files. */
#ifndef SERVER_CONNECTIONS_H
#define SERVER_CONNECTIONS_H

#include "base/errc.h"

#include <stddef.h>

/* The maximum number of connections per worker thread, for each listener. */
struct connections {
    unsigned api;
    unsigned peer;
    unsigned admin;
    unsigned metrics;
};

/* `regions` is the number of peer regions. Logs the resulting number of API connections. Fails with
 * ERR_INVALID_PARAMETER if the open-file limit is too low. */
MUSTCHECK enum errc connections_share(size_t workers, size_t regions, struct connections *ret,
                                      struct err *err);

#endif

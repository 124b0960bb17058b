/* HTTP status codes of responses between nodes. */
#ifndef API_PEER_STATUS_H
#define API_PEER_STATUS_H

#include "base/errc.h"

/* The node is not the leader and did nothing. The caller may retry at the leader. */
enum { PEER_MISDIRECTED = 421 };

/* Returns the HTTP status that reports `code` to another node. */
int peer_status(enum errc code);

#endif

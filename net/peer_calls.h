/* Blocking calls to other nodes, for background threads. HTTP workers must not use them. */
#ifndef NET_PEER_CALLS_H
#define NET_PEER_CALLS_H

#include "net/peer_client.h"

/* Makes the calls concurrently, and waits for all of them. An element may be NULL. A call that the
 * client refuses gets the reason in its `code`. */
void peer_client_call_all(struct peer_client *client, struct peer_call *const *calls, size_t n);
/* Returns true if the call has an answer with status 200. Accepts NULL. */
bool peer_call_has_succeeded(const struct peer_call *call);

#endif

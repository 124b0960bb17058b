/* Blocking calls to other nodes, for background threads. HTTP workers must not use them. */
#ifndef NET_PEER_CALLS_H
#define NET_PEER_CALLS_H

#include "net/peer_client.h"

/* Returns an owned call with an empty body, or NULL if memory runs out. Borrows the arguments. */
struct peer_call *peer_call_to(const char *region, const char *path, const char *content_type);
/* Gives a call the outcome of not having been sent, for the reason `code`. */
void peer_call_refuse(struct peer_call *call, enum errc code);
/* Makes the calls concurrently, and waits for all of them. An element may be NULL. A call that the
 * client refuses gets the reason in its `code`. */
void peer_client_call_all(struct peer_client *client, struct peer_call *const *calls, size_t n);
/* Returns true if the call has an answer with status 200. Accepts NULL. */
bool peer_call_has_succeeded(const struct peer_call *call);

#endif

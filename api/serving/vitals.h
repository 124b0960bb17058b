/* A thread that checks what the Raft node cannot check itself: whether the HTTP workers and the
 * peer client still run, whether the leader's peer port is reachable, and whether this node's clock
 * agrees with those of the other nodes. It publishes its findings in service->vitals. It also runs
 * the check of api/serving/currency_check.h. */
#ifndef API_SERVING_VITALS_H
#define API_SERVING_VITALS_H

#include "api/http/http_server.h"
#include "api/request.h"

struct vitals_checker;

/* Starts the thread. Both arguments must outlive it. Returns NULL if memory runs out. */
struct vitals_checker *vitals_start(struct service *service, const struct http_server *http);
/* Waits for the thread. This and the next function accept NULL. */
void vitals_stop(struct vitals_checker *checker);
/* The peer client must be closed before, so that no call is under way. */
void vitals_free(struct vitals_checker *checker);

/* Serves PEER_VITALS_PATH. The body is the wall clock in milliseconds, as a big-endian u64. The
 * status is 503 if this node is not ready. */
void vitals_handle(struct exchange *exchange, const struct service *service);

#endif

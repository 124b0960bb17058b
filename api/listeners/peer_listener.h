/* Serves the other nodes of this region and of other regions, with HTTP over mutual TLS. */
#ifndef API_LISTENERS_PEER_LISTENER_H
#define API_LISTENERS_PEER_LISTENER_H

#include "api/request.h"

/* Another region gets 200 at this path if it is a peer, and 403 if it is not. */
#define PEER_REGION_PATH "/v1/region"

/* The callers that may use a path. */
enum {
    PEER_REGIONS = 1,     /* nodes of peer regions */
    PEER_NODES = 2,       /* members of this region */
    PEER_ANYBODY = 4,     /* any caller, even without a certificate */
    PEER_NEW = 8,         /* non-member nodes, if [raft] join_by_certificate is set */
    PEER_TRUSTED = 16,    /* nodes of the peer regions that are not isolated */
    PEER_WITNESS = 32,    /* a witness */
    PEER_TO_WITNESS = 64, /* a witness serves its peers at this path too */
    PEER_SUCCESSOR = 128, /* a later generation of a peer or witness than this region has stored */
};

/* One path of the listener. A peer region may be hostile: tests/unit/api/peer/peer_rows.c explains
 * for each path why such a caller can do no harm. */
struct peer_path {
    const char *method;
    const char *path;
    unsigned who;
    void (*handle)(struct exchange *exchange, const struct service *service);
    const struct op *op; /* an administrative operation, in place of `handle` */
};
extern const struct peer_path peer_paths[];
extern const size_t peer_paths_len;

/* The exchange_handler_fn of the peer listener. Its argument is a struct service. */
void peer_handle(struct exchange *exchange, void *service);

#endif

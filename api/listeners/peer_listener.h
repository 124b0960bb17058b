/* What nodes may ask of each other, in one region and between regions: HTTP over mutual TLS. Each
 * endpoint's header says what it takes and gives. */
#ifndef API_LISTENERS_PEER_LISTENER_H
#define API_LISTENERS_PEER_LISTENER_H

#include "api/request.h"

/* Where another region asks whether it is a peer here: 200, or 403. */
#define PEER_REGION_PATH "/v1/region"

/* Who may use a path. */
enum {
    PEER_REGIONS = 1,  /* nodes of the regions that are peers here */
    PEER_NODES = 2,    /* nodes of this region */
    PEER_ANYBODY = 4,  /* without a certificate too */
    PEER_NEW = 8,      /* nodes of this region that are no members, where they may join by that */
    PEER_TRUSTED = 16, /* nodes of the peer regions that are not isolated */
};
/* What another region may ask, it may ask with bad intentions: tests/unit/api/peer/peer_rows.c says
 * of each row why that does no harm. */
struct peer_path {
    const char *method;
    const char *path;
    unsigned who;
    void (*handle)(struct exchange *exchange, const struct service *service);
};
extern const struct peer_path peer_paths[];
extern const size_t peer_paths_len;

/* exchange_handler_fn of the peer listener; arg is a struct service. */
void peer_handle(struct exchange *exchange, void *service);

#endif

/* A thread that sends the policies of this region's KMS keys to the other members of its failover
 * groups, while this node leads. The members need them when this region is lost
 * (api/access/remote_keys.h). */
#ifndef API_PEER_KEY_COPY_SENDER_H
#define API_PEER_KEY_COPY_SENDER_H

#include "api/request.h"
#include "base/ticker.h"

#define KEY_COPIES_PATH "/v1/keys/copies"

struct key_copy_receiver {
    char region[LIMIT_REGION_NAME + 1];
    uint64_t digest;    /* identifies the copies that were last sent */
    uint64_t repeat_ms; /* monotonic; the time at which the same copies are sent again */
};

/* The struct is public only so that it can be embedded. Wake `ticker` after a change of a key, and
 * join it after the peer client has been closed. */
struct key_copy_sender {
    struct ticker ticker;
    const struct service *service;
    struct key_copy_receiver receivers[LIMIT_PEERS];
    size_t n_receivers;
    uint64_t pause_until_ms; /* monotonic */
    bool is_too_large;
};

/* Starts the thread. It keeps both pointers until `ticker` is joined. */
void key_copy_sender_start(struct key_copy_sender *sender, const struct service *service);

#endif

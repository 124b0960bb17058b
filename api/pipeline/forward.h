/* Encodes a request and its origin for forwarding to the leader or to another region. These
 * functions are pure. forward.c also has the steps FORWARD and AWAIT_PEER. */
#ifndef API_PIPELINE_FORWARD_H
#define API_PIPELINE_FORWARD_H

#include "api/access/directory_position.h"
#include "api/http/http_parse.h"
#include "base/buf.h"

enum { FORWARD_PATH = 200, FORWARD_ADDRESS = 45 };

/* The facts about a request that the receiver cannot observe. They travel in the call's query
 * string. Only the leader is sent `taken_ms`, because another region uses its own clock. */
struct forward_origin {
    int64_t taken_ms;                 /* when the first node received it, in Unix time */
    char client[FORWARD_ADDRESS + 1]; /* IPv4 or IPv6 address without a port; "": not known */
    bool is_encrypted;                /* the client used TLS */
    bool is_for_primary; /* a member of a failover group has sent this write to its primary */
    bool seeks_version;  /* a member has sent this read to its primary, because it lacks the version
                          */
    struct directory_position refused_at; /* see struct route */
    uint64_t vouch;                       /* see storage/groups/group_vouch.h; 0 without one */
};

void forward_path_write(const struct forward_origin *origin, bool to_leader,
                        char out[FORWARD_PATH]);
/* Parameters that are malformed, or that an older release omits, leave *origin unchanged. */
void forward_path_read(const struct http_request *call, struct forward_origin *origin);

#endif

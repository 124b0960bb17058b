/* Tells a node whether it is a copy of a running machine (cluster/REGION.md, "A copy of a node").
 *
 * A region's only node sends a query to DUPLICATE_PATH of a peer. The peer passes it on to
 * DUPLICATE_CHECK_PATH at the address that it has for the node's region, and reports which process
 * has answered. A node of a larger region calls DUPLICATE_CHECK_PATH at its own address. */
#ifndef API_PEER_DUPLICATE_ENDPOINT_H
#define API_PEER_DUPLICATE_ENDPOINT_H

#include "api/request.h"

#define DUPLICATE_PATH       "/v1/duplicate"
#define DUPLICATE_CHECK_PATH "/v1/duplicate/check"

enum { DUPLICATE_ADDRESS = 64, DUPLICATE_NOTICE_MINUTES = 15 };

struct duplicate_query {
    uint64_t node, process;
    uint64_t life;                   /* the region's present life, or 0 */
    bool is_stopping;                /* the sender exits if it is a copy */
    char address[DUPLICATE_ADDRESS]; /* the peer adds the sender's IP address */
};

/* Both of the first two members are false if nobody has answered, or another node has. */
struct duplicate_answer {
    bool is_original;  /* the sender itself has answered */
    bool is_copy;      /* another process with the sender's node id has answered */
    bool is_overtaken; /* the peer has heard of a later life, and so refuses the sender's batches */
};

struct peer_call;
/* Returns an owned call that carries the query, or NULL if memory runs out. */
struct peer_call *duplicate_call_new(const char *region, const char *path,
                                     const struct duplicate_query *query);
/* Parses a completed call's response. All members are false if the call is NULL or has failed. */
struct duplicate_answer duplicate_answer_of(const struct peer_call *call);

/* Returns a random number that identifies this process. Any thread may call these two functions. */
uint64_t duplicate_process_id(void);
/* Writes the address of a copy of this node that has stopped lately, or "". */
void duplicate_read_last(char out[DUPLICATE_ADDRESS]);

void duplicate_handle(struct exchange *exchange, const struct service *service);
void duplicate_check_handle(struct exchange *exchange, const struct service *service);

#endif

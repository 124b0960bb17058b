/* Adds the local node to a running region, through the peer listener of a member. The node gets an
 * empty store, which the leader fills after the server has started. Every function blocks, and may
 * be called again after a failure. */
#ifndef SERVER_NODE_JOIN_H
#define SERVER_NODE_JOIN_H

#include "cluster/raft/join_client.h"
#include "model/json_text.h"
#include "server/node/local_node.h"

enum { JOIN_TOKEN_TEXT = 64 }; /* the length of a join token, in hexadecimal digits */

/* Reads a join token from a file, or from standard input for "-". The caller wipes `out`. */
MUSTCHECK enum errc join_token_read(const char *path, char out[JOIN_TOKEN_TEXT + 1],
                                    struct err *err);
/* Downloads the CA certificate from a member, checks its fingerprint, and saves it at `path`. */
MUSTCHECK enum errc join_fetch_ca(const char *address, const char *region, const char *fingerprint,
                                  const char *path, struct err *err);
/* Sends `request` by POST and returns the response (owned). If the member refuses, `err` has its
 * reason and `call->status` the HTTP status. A status of 500 or more is ERR_UNAVAILABLE, and 403 is
 * ERR_ACCESS_DENIED. `ret` may be NULL. */
MUSTCHECK enum errc join_post(struct join_call *call, const json_t *request, json_t **ret,
                              struct err *err);
/* Turns a member's error response into an error, as join_post does. */
enum errc join_refusal(const struct join_call *call, struct err *err);

/* All pointers are borrowed. */
struct join_options {
    const char *address; /* the peer listener of any member */
    const char *token, *ca_sha256;
    bool is_learner; /* join as a learner that the leader does not promote automatically */
};
MUSTCHECK enum errc join_region(const struct local_node *node, const struct join_options *options,
                                struct err *err);
/* Fails if the node has a store, and the other members have no majority without it. That store may
 * be the only way for the region to get one again. */
MUSTCHECK enum errc join_check_majority(const struct local_node *node, const char *address,
                                        struct err *err);
/* Moves the store aside and rejoins the region with an empty store. Without an `address`, the last
 * known members are tried. `moved_cb` receives the new path of the old store. */
MUSTCHECK enum errc join_again(const struct local_node *node, const char *address,
                               void (*moved_cb)(const char *path), struct err *err);
/* Asks the region's leader to remove this node and add it again as a non-voting learner. It does
 * not touch the local store. After a success, the caller must replace that store before it starts
 * Raft. */
MUSTCHECK enum errc join_as_learner(const struct local_node *node, struct err *err);

#endif

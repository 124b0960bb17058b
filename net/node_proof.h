/* The proof that a node has its region's root key. A certificate shows only that a node was
 * admitted to the region, and anyone with a join token can get a certificate. So each call to
 * another node of the region carries this proof in a header, unless the caller is sealed.
 *
 * The proof is the id of a root key and an HMAC under a key derived from it, in hexadecimal digits.
 * The HMAC covers the caller's node id, the request target and the body. The receiver takes the
 * node id from the caller's certificate, so a node cannot replay a proof that another node sent to
 * it. Earlier releases ignore the header. Any thread may call these functions. */
#ifndef NET_NODE_PROOF_H
#define NET_NODE_PROOF_H

#include "crypto/digest.h"
#include "crypto/keyring.h"

#define NODE_PROOF_HEADER "X-Redoubt-Proof"

enum { NODE_PROOF_TEXT = 2 * (KEYRING_ROOT_ID + DIGEST_SIZE) };

/* All members are borrowed. */
struct proven_call {
    uint64_t from_node;
    const char *target; /* the path and the query */
    size_t target_len;
    const struct buf *body;
};

/* Writes "" if the keyring is sealed or NULL. */
void node_proof_write(struct keyring *keyring, const struct proven_call *call,
                      char out[NODE_PROOF_TEXT + 1]);
/* Accepts a proof under either root key of the keyring, because the nodes do not switch to a new
 * root key at the same moment. A sealed keyring accepts none. */
MUSTCHECK bool node_proof_is_valid(struct keyring *keyring, const struct proven_call *call,
                                   const char *proof, size_t len);

#endif

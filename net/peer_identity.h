/* Certificate, key and authority of the client for calls to peers, as bytes: what is on disk may be
 * half of a new pair at any moment, and a connection must not begin with that. Any thread. */
#ifndef NET_PEER_IDENTITY_H
#define NET_PEER_IDENTITY_H

#include "base/buf.h"
#include "base/errc.h"
#include "crypto/tls/tls.h"

struct peer_identity {
    struct buf ca, cert, key; /* PEM; wiped */
};

/* Only what belongs together, and names `region` ("": any). ERR_IO, ERR_CRYPTO, or what
 * tls_node_context_new says; ERR_INVALID_PARAMETER: the certificate is another region's. Returns
 * owned. */
MUSTCHECK enum errc peer_identity_read(const struct tls_files *files, const char *region,
                                       struct peer_identity **ret, struct err *err);
/* Takes NULL too. */
void peer_identity_free(struct peer_identity *identity);

#endif

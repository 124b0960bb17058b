/* The JSON with which `redoubt dev` replaces a node's table of faults (net/link_faults.h):
 *
 *   {"links": [{"region": "eu-west-1", "to": {"cut": true}, "from": {"delay_ms": 200, "loss": 50}},
 *              {"node": "16 hexadecimal digits", ...}]}
 *
 * A link that is left out is healthy, and `loss` is per mille. Any thread may call these functions.
 */
#ifndef NET_LINK_FAULTS_JSON_H
#define NET_LINK_FAULTS_JSON_H

#include "base/buf.h"
#include "net/link_faults.h"

#define FAULTS_PATH "/v1/faults"

void faults_write(struct buf *out, const struct link *links, size_t n);
/* `links` must have room for LIMIT_PEERS entries. Returns ERR_MALFORMED for invalid input. */
MUSTCHECK enum errc faults_read(const uint8_t *data, size_t len, struct link *links, size_t *ret_n,
                                struct err *err);

#endif

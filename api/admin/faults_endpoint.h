/* The row of the administrator's listener for faults on purpose (net/link_faults.h):
 *
 *   POST /v1/faults   {"links": [{"region": "eu-west-1",
 *                                 "to":   {"cut": true},
 *                                 "from": {"delay_ms": 200, "loss": 50}},
 *                               {"node": "16 hexadecimal digits", ...}, ...]}
 *
 * It is the whole table, in place of the one before, and of this node alone; what is left out is
 * healthy, `loss` is per mille. 200 when it is in force; 403 where the configuration does not allow
 * it. Both ends of the exchange are here. */
#ifndef API_ADMIN_FAULTS_ENDPOINT_H
#define API_ADMIN_FAULTS_ENDPOINT_H

#include "api/request.h"
#include "net/link_faults.h"

#define FAULTS_PATH "/v1/faults"

bool faults_endpoint_is_for(const struct http_request *request);
void faults_endpoint_handle(struct exchange *exchange, const struct service *service);

/* The body for this table, appended (look at out->failed). Any thread. */
void faults_write(struct buf *out, const struct link *links, size_t n);
/* ERR_MALFORMED, with what is wrong in *err. `links` has room for LIMIT_PEERS. Any thread. */
MUSTCHECK enum errc faults_read(const uint8_t *data, size_t len, struct link *links, size_t *ret_n,
                                struct err *err);

#endif

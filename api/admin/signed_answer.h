/* Answers signed requests of administrators like the rest of the API: with a request id, and with
 * AWS's names for errors. The socket answers {"error", "reason"}. An error's body here has the
 * socket's word as "error" too, since AWS's names do not tell whether a change may have happened.
 * Worker's thread. */
#ifndef API_ADMIN_SIGNED_ANSWER_H
#define API_ADMIN_SIGNED_ANSWER_H

#include "api/administration.h"
#include "base/errc.h"

/* `status` and `body` are the socket's. */
void signed_answer(struct exchange *exchange, const struct service *service,
                   const struct signed_ask *from, int status, const struct buf *body);
void signed_refuse(struct exchange *exchange, const struct service *service,
                   const struct signed_ask *from, enum errc code, const char *reason);
/* `response` is a whole HTTP response that another region has made for the request. */
void signed_relay(struct exchange *exchange, const struct signed_ask *from,
                  const struct buf *response);

#endif

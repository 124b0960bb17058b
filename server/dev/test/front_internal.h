/* Declarations that the files of the front (front.h) share. */
#ifndef SERVER_DEV_TEST_FRONT_INTERNAL_H
#define SERVER_DEV_TEST_FRONT_INTERNAL_H

#include "api/http/http_server.h"
#include "server/dev/test/front_routing.h"

#include <stdatomic.h>

#define FRONT_CONTROL_PATH "/_redoubt"

struct front {
    struct http_server *server;
    struct tls_context *tls; /* NULL without --tls */
    struct control *control;
    struct routing routing;
    struct relay_target others; /* the emulator of --other-services, if `is_foreign` is set */
    atomic_bool is_closing;     /* no request may begin another wait */
};

/* These handlers run on the front's worker, and take the exchange. */

/* front_relay.c: handles any request outside FRONT_CONTROL_PATH. */
void front_relay(struct front *front, struct exchange *exchange);
/* front_control.c: handles a call of the control API. */
void front_control(struct front *front, struct exchange *exchange);

/* front_others.c: returns false, and leaves the exchange alone, if the request is for Redoubt. */
bool front_others_take(struct front *front, struct exchange *exchange);

MUSTCHECK enum errc front_others_open(struct front *front, const char *text, struct err *err);

#endif

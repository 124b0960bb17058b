/* Calls administrative operations by name, such as "PromoteRegion". A request goes to the admin
 * socket of a local node, or is signed and sent to the API of any node. Every call blocks. */
#ifndef SERVER_COMMAND_CLIENT_H
#define SERVER_COMMAND_CLIENT_H

#include "model/json_struct.h"
#include "model/json_text.h"
#include "server/config/config.h"

struct server {
    const char *region;
    const char *endpoint;  /* the URL, borrowed; NULL for a local node */
    struct config *config; /* NULL for an endpoint; owned if server_open has loaded it */
    bool had_choice;       /* `endpoint` was chosen from several */
    bool works_anywhere;   /* see struct command */
    bool has_lost_region;  /* the last response has said that `region` cannot be reached */
    /* Set when server_retry has repeated a request after the error "outcome_unknown". The first
     * attempt may have taken effect. Never cleared. */
    bool is_unclear;
    /* The "error" member of the last response, such as "not_found". Empty if there was none. */
    char refusal[32];
};

/* A client for a node whose configuration is already loaded. It borrows the configuration, so do
 * not call server_close on it. */
#define SERVER_OF(config_) ((struct server){.region = (config_)->region, .config = (config_)})

/* `place` is a URL or the path of a configuration file, and is borrowed. No request is sent. */
MUSTCHECK enum errc server_open(struct server *server, const char *place, bool works_anywhere,
                                struct err *err);
MUSTCHECK enum errc server_open_local(struct server *server, const char *path, struct err *err);
void server_close(struct server *server);

/* Sends one request. `request` is borrowed and may be NULL. Unless `ret` is NULL, *ret receives the
 * response, which the caller owns. Initialize the variable to NULL and declare it with
 * AUTO(json_text_release). Any previous value of *ret is released, so a loop can reuse the
 * variable.
 *
 * Returns ERR_UNAVAILABLE if the local node is not running, and ERR_INVALID_REQUEST with the
 * server's message if the server refuses. The memory of requests and responses is wiped when it is
 * freed. */
MUSTCHECK enum errc server_call(struct server *server, const char *operation, const json_t *request,
                                json_t **ret, struct err *err);
/* Like server_call, for a request that is safe to repeat. Retries while the server reports a
 * temporary error, such as a missing leader or an unknown outcome. The retries last for about ten
 * seconds, or for about thirty if the server is slow to refuse. */
MUSTCHECK enum errc server_retry(struct server *server, const char *operation,
                                 const json_t *request, json_t **ret, struct err *err);
/* Calls server_call, and converts the response to the struct *ret with members_read. */
MUSTCHECK enum errc server_fetch(struct server *server, const char *operation,
                                 const json_t *request, const struct json_struct *table, void *ret,
                                 struct err *err);

/* Appends the HTTP request that server_call would send to an admin socket. */
MUSTCHECK enum errc server_write_local(struct buf *out, const char *operation,
                                       const json_t *request, struct err *err);

bool server_has_operation(const char *operation);

#endif

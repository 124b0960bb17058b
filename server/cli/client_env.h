/* Writes the `export NAME=value` lines that point AWS clients at a region. */
#ifndef SERVER_CLI_CLIENT_ENV_H
#define SERVER_CLI_CLIENT_ENV_H

#include "base/buf.h"
#include "base/wipe.h"
#include "server/command/client.h"
#include "server/command/server_place.h"

/* The AWS services that Redoubt implements, spelled as in AWS_ENDPOINT_URL_<SERVICE> and in an AWS
 * profile. Each service gets its own variable, because some SDKs ignore the generic
 * AWS_ENDPOINT_URL. Those SDKs would otherwise send their requests to Amazon, including requests
 * that contain an identity provider's token. */
enum { CLIENT_SERVICES = 5, CLIENT_ENV_MAX = 64 * 1024 };
extern const char *const client_services[CLIENT_SERVICES];

/* All members are borrowed. */
struct client_env {
    const char *key_id;
    const struct secret *key;
    const struct secret *token; /* the session token, or NULL for a long-term key */
    const char *region, *url;
    const char *ca;         /* the absolute path of the CA certificate, or NULL to export none */
    const char *also_unset; /* the name of a further variable to unset, or NULL */
};

/* These functions append to `out`. The caller checks out->failed. */
void client_env_write(struct buf *out, const struct client_env *env);
/* The variable's name is `begin` followed by `name` in upper case: us-east-1 becomes US_EAST_1. */
void client_env_export(struct buf *out, const char *begin, const char *name, const char *value);

/* Finds the URL and the authorities for clients of the node whose configuration `server` has. The
 * URL is the public one. With `prefers_node`, it is the node's own if its certificate allows that.
 */
void client_env_locate(struct server *server, bool prefers_node, struct server_access *ret);
/* Prints the `export` lines for an access key of `server`. `key` has the members AccessKeyId,
 * SecretAccessKey and optionally SessionToken. Returns false if the lines could not be written. */
MUSTCHECK bool client_env_print(struct server *server, bool prefers_node, const json_t *key);

#endif

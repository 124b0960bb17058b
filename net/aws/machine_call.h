/* Sends the REST-JSON requests of a machine, and fails over between its endpoints. Calls block. One
 * thread at a time may use a list of endpoints. */
#ifndef NET_AWS_MACHINE_CALL_H
#define NET_AWS_MACHINE_CALL_H

#include "model/json_text.h"
#include "net/aws/aws_key.h"
#include "net/aws/machine_folder.h"

/* Says where and for how long a request is tried. All pointers are borrowed, and may be NULL unless
 * a comment says otherwise. */
struct machine_route {
    struct endpoints *endpoints; /* required; remembers the endpoint that answered */
    const char *ca;
    const struct http_tls *tls;
    struct http_connections *connections;
    const struct pki_key *key; /* NULL: the request is not signed */
    /* If this is not 0, only the current endpoint is tried, once and for this long. */
    unsigned once_ms;
    const atomic_bool *is_cancelled;
    long *ret_status; /* gets the HTTP status of the last response; may be NULL */
};

/* Returns a route that fails over, and signs with the machine's key. */
struct machine_route machine_route_of(const struct enrolment *enrolment,
                                      const atomic_bool *is_cancelled);

/* Posts `body`, and takes ownership of it. A NULL body gives ERR_NO_MEMORY. The caller owns *ret,
 * even after an error. ERR_UNAVAILABLE means that no endpoint answered, and ERR_ACCESS_DENIED that
 * a server refused the request. */
MUSTCHECK enum errc machine_post(const struct machine_route *route, const char *path, json_t *body,
                                 json_t **ret, struct err *err);

/* Returns a request with the members "machineArn" and "publicKey", for a private key in PEM. The
 * caller owns the result, which is NULL if the key is damaged or memory runs out. */
json_t *machine_key_request(const char *arn, const struct secret *private_key);
/* Returns the bytes as a JSON string in base64, or NULL if memory runs out. */
json_t *machine_blob(const void *data, size_t len);

/* Returns a borrowed member of a response, or "" if the member is not a string. */
const char *machine_text(const json_t *object, const char *name);

/* Calls CreateSession. The caller owns *ret after OK. Fails like machine_post. */
MUSTCHECK enum errc machine_session_get(const struct enrolment *enrolment,
                                        const struct machine_route *route, struct aws_key *ret,
                                        struct err *err);

#endif

/* A Secrets Manager elsewhere: AWS's own, or whatever speaks its API. Where it is, and who we are
 * there.
 *
 * Credentials come from net/aws/aws_credentials.h. When the service says that they have
 * expired, they are read again, so that whoever renews the file renews us. Any thread; reading a
 * profile and assuming a role wait. */
#ifndef TRANSFER_AWS_SERVICE_H
#define TRANSFER_AWS_SERVICE_H

#include "base/errc.h"
#include "base/limits.h"
#include "net/aws/aws_key.h"
#include "transfer/aws/service_pace.h"

#include <stdatomic.h>
#include <stdbool.h>

/* All borrowed until service_new returns; NULL: as AWS's tools would have it. */
struct service_options {
    const char *endpoint; /* NULL: the service's own of that region */
    const char *region;
    const char *profile;
    const char *credentials;   /* file */
    const char *role;          /* ARN of a role to assume */
    const char *role_endpoint; /* of STS; NULL: `endpoint`, where that is not AWS's */
    const char *ca;
    const struct sigv4_signer *signer; /* an access key, in place of all that finds one */
    bool is_direct;                  /* the endpoint is this machine's node, so no proxy is used */
    const atomic_bool *is_cancelled; /* for the service's life; may be NULL */
};

struct service;

/* Reads credentials. Returns owned. ERR_INVALID_PARAMETER names what is missing or wrong. */
MUSTCHECK enum errc service_new(const struct service_options *options, struct service **ret,
                                struct err *err);
/* Takes NULL too. */
void service_free(struct service *service);

const char *service_endpoint(const struct service *service);
const char *service_region(const struct service *service);
const char *service_ca(const struct service *service); /* NULL: the machine's authorities */
bool service_is_direct(const struct service *service);
const atomic_bool *service_cancelled(const struct service *service);
struct service_pace *service_pace(struct service *service);

/* Returns a copy: call aws_key_fini on *ret after any result. ERR_UNAVAILABLE: STS has not
 * answered. ERR_EXPIRED_TOKEN: the key has expired and cannot be renewed. */
MUSTCHECK enum errc service_key_get(struct service *service, struct aws_key *ret, struct err *err);
/* The service does not take `used` any more. OK: there is another one by now. ERR_EXPIRED_TOKEN:
 * whoever looks after the credentials has not renewed them. */
MUSTCHECK enum errc service_key_renew(struct service *service, const struct aws_key *used,
                                      struct err *err);

#endif

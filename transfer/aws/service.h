/* The address and the credentials of AWS Secrets Manager, or of a compatible service.
 *
 * Credentials come from net/aws/aws_credentials.h, and are read again when the service reports that
 * they have expired. Thread-safe. A call may block while it reads a profile or assumes a role. */
#ifndef TRANSFER_AWS_SERVICE_H
#define TRANSFER_AWS_SERVICE_H

#include "base/errc.h"
#include "base/limits.h"
#include "net/aws/aws_key.h"
#include "transfer/aws/service_pace.h"

#include <stdatomic.h>
#include <stdbool.h>

/* The pointers are borrowed until service_new returns. NULL selects the default of AWS's tools. */
struct service_options {
    const char *endpoint; /* NULL selects AWS's endpoint for the region */
    const char *region;
    const char *profile;
    const char *credentials;   /* the path of a credentials file */
    const char *role;          /* ARN of a role to assume */
    const char *role_endpoint; /* STS's URL; defaults to `endpoint` for a service other than AWS */
    const char *ca;
    const struct sigv4_signer *signer; /* an explicit access key, which overrides all others */
    bool is_direct;                  /* the endpoint is this machine's node, so no proxy is used */
    const atomic_bool *is_cancelled; /* must outlive the service; may be NULL */
};

struct service;
struct signed_call;

/* Creates the service and reads its credentials. The caller owns *ret. If an option is missing or
 * invalid, returns ERR_INVALID_PARAMETER with a message that names the option. */
MUSTCHECK enum errc service_new(const struct service_options *options, struct service **ret,
                                struct err *err);
/* Accepts NULL. */
void service_free(struct service *service);

/* Returns the members that all calls to the service share, such as the endpoint and the region. */
const struct signed_call *service_call_template(const struct service *service);
struct service_pace *service_pace(struct service *service);

/* Copies the current access key to *ret. Call aws_key_fini on *ret even after an error. Returns
 * ERR_UNAVAILABLE if STS did not respond, and ERR_EXPIRED_TOKEN if no valid key can be obtained. */
MUSTCHECK enum errc service_key_get(struct service *service, struct aws_key *ret, struct err *err);
/* Renews the credentials after the service has rejected `used`. Returns ERR_EXPIRED_TOKEN if no
 * newer key is available. */
MUSTCHECK enum errc service_key_renew(struct service *service, const struct aws_key *used,
                                      struct err *err);

#endif

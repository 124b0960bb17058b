/* Parses the address of a peer region that is AWS Secrets Manager or a compatible service. The
 * address has the form "aws:[URL][?WORD=VALUE&WORD=VALUE...]", whereas a Redoubt region's address
 * is "host:port,...".
 *
 * Values are not percent-decoded. An address holds no credentials, only the name of a profile or a
 * file. The functions have no side effects. */
#ifndef NET_CLOUD_ADDRESS_H
#define NET_CLOUD_ADDRESS_H

#include "base/errc.h"
#include "base/limits.h"
#include "model/levels.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CLOUD_NAMES = 64 };

struct cloud_address {
    char text[LIMIT_PEER_ADDRESSES + 1]; /* the other members point into this buffer */
    const char *endpoint;                /* NULL: AWS's endpoint for the region */
    /* Each member holds the parameter of the same name, or NULL if that parameter is absent. */
    const char *region;             /* the service's region name; default: the peer's name */
    const char *account;            /* local account for the secrets; default: same id as in AWS */
    const char *profile;            /* profile in AWS's files */
    const char *credentials;        /* path of a credentials file */
    const char *role;               /* ARN of a role to assume */
    const char *role_endpoint;      /* STS endpoint; default: `endpoint`, or AWS's STS */
    const char *ca;                 /* file of trusted CA certificates */
    const char *names[CLOUD_NAMES]; /* name=: patterns of the secrets to replicate from AWS */
    size_t n_names;
    unsigned interval_s;    /* interval=: time between two polls for changes */
    unsigned lag_s;         /* lag=: how long the service's lists may lag behind writes */
    uint64_t calls_per_day; /* calls=: daily budget of API calls */
    /* policies=no: the local replicas get no resource policy. */
    bool is_without_policies;
};

bool cloud_address_is(const char *address);
/* On ERR_INVALID_PARAMETER, the message names the invalid parameter. Do not copy *ret, because it
 * contains pointers into itself. */
MUSTCHECK enum errc cloud_address_read(const char *address, struct cloud_address *ret,
                                       struct err *err);
/* Returns ERR_INVALID_PARAMETER unless each endpoint uses https:// or is on loopback, because
 * secret values and credentials are sent to the endpoints. The check is separate from parsing,
 * because a stored address that an earlier release accepted must still be readable. */
MUSTCHECK enum errc cloud_address_check_tls(const struct cloud_address *address, struct err *err);

#endif

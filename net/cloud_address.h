/* The address of a peer region that is AWS Secrets Manager itself, or what speaks its API:
 *
 *   aws:[URL][?WORD=VALUE&WORD=VALUE...]
 *
 * It stands where other regions have "host:port,...". Values are taken as they are written; no
 * secret is in them, since credentials stay in the files that they name. Pure. */
#ifndef NET_CLOUD_ADDRESS_H
#define NET_CLOUD_ADDRESS_H

#include "base/errc.h"
#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CLOUD_NAMES = 64 };
/* Nodes of earlier levels cannot read an address with the word `policies`. */
enum { LEVEL_OF_POLICY_CHOICE = 8 };

struct cloud_address {
    char text[LIMIT_PEER_ADDRESSES + 1]; /* what the others point into */
    const char *endpoint;                /* NULL: the service's own */
    /* WORD of each; NULL where it is not there. */
    const char *region;             /* region: as the service calls it; the peer's name else */
    const char *account;            /* account: that has its secrets here; the same number else */
    const char *profile;            /* profile: of AWS's files */
    const char *credentials;        /* credentials: such a file */
    const char *role;               /* role: ARN, to be assumed */
    const char *role_endpoint;      /* role_endpoint: of STS; the URL else, or AWS's */
    const char *ca;                 /* ca: file of the authorities that are believed */
    const char *names[CLOUD_NAMES]; /* name, once or more often: patterns of the secrets that come
                                       here; none: no secret does */
    size_t n_names;
    unsigned interval_s;    /* interval: between two looks at what has changed */
    unsigned lag_s;         /* lag: that its lists may be behind what was written there */
    uint64_t calls_per_day; /* calls: that may be made */
    /* policies=no: replicas here get no resource policy. */
    bool is_without_policies;
};

bool cloud_address_is(const char *address);
/* ERR_INVALID_PARAMETER says which word is wrong. Do not copy *ret. */
MUSTCHECK enum errc cloud_address_read(const char *address, struct cloud_address *ret,
                                       struct err *err);
/* Secret values and credentials travel to the address's endpoints, so each must use https:// or be
 * on loopback. ERR_INVALID_PARAMETER. This is no part of reading, because the state may hold an
 * address that an earlier release accepted. */
MUSTCHECK enum errc cloud_address_check_tls(const struct cloud_address *address, struct err *err);

#endif

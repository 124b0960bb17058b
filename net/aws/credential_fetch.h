/* Gets a key from the sources that credential_chain.h finds: it runs the helper program, prompts
 * for MFA codes and calls STS. aws_credentials.h keeps the result. Any thread; it waits. */
#ifndef NET_AWS_CREDENTIAL_FETCH_H
#define NET_AWS_CREDENTIAL_FETCH_H

#include "net/aws/aws_key.h"
#include "net/aws/aws_profile.h"

#include <stdatomic.h>

/* All borrowed, and all may be NULL. */
struct credential_options {
    struct aws_profile_choice choice;
    const char *role;          /* ARN of a role to assume with the profile's credentials */
    const char *role_endpoint; /* of STS, for signed requests */
    const char *endpoint;      /* of the service that the key is for; NULL: AWS's own */
    const char *region;        /* NULL: the profile's */
    const char *ca;            /* NULL: the profile's */
};

/* Whether a person may be asked for an MFA code. The default is false. Set it before other threads
 * start. */
void credential_fetch_allow_prompts(bool is_allowed);

/* Checks the configuration. It runs no program and calls nobody. Errors as of
 * credential_chain_find. */
MUSTCHECK enum errc credential_fetch_check(const struct credential_options *options,
                                           struct err *err);
/* *ret_is_stored: the key stands in a file or a variable, so fetching it again is cheap. *ret is
 * owned by the caller after OK. ERR_UNAVAILABLE: a later attempt may succeed. */
MUSTCHECK enum errc credential_fetch(const struct credential_options *options,
                                     const atomic_bool *is_cancelled, struct aws_key *ret,
                                     bool *ret_is_stored, struct err *err);

#endif

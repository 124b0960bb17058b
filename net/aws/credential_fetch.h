/* Gets a key from the sources that credential_chain.h finds: runs the helper program, prompts for
 * MFA codes and calls STS. aws_credentials.h caches the result. The calls block. Any thread may
 * call these functions. */
#ifndef NET_AWS_CREDENTIAL_FETCH_H
#define NET_AWS_CREDENTIAL_FETCH_H

#include "net/aws/aws_key.h"
#include "net/aws/aws_profile.h"

#include <stdatomic.h>

/* All strings are borrowed and may be NULL. */
struct credential_options {
    struct aws_profile_choice choice;
    const char *role;          /* ARN of a role to assume with the profile's credentials */
    const char *role_endpoint; /* STS endpoint for AssumeRole */
    const char *endpoint;      /* endpoint of the service that the key is for; NULL: AWS */
    const char *region;        /* NULL: the profile's region */
    const char *ca;            /* NULL: the profile's CA bundle */
    /* `endpoint` is one of several, and the caller tries the next after ERR_UNAVAILABLE. It then
     * also replaces an endpoint that AWS's settings name for all services. */
    bool is_failover;
    /* If set, this function replaces AWS's sources, and gets `source_name` as its argument. */
    enum errc (*source)(const char *name, struct aws_key *ret, struct err *err);
    const char *source_name;
    bool was_refused;    /* a server has refused the last key, so a cached login is refreshed */
    bool is_for_redoubt; /* an enrolled machine's identity may be used */
    /* Somebody other than the machine's owner has chosen the profile's file. It may then neither
     * run a program nor send the content of another file. */
    bool is_keys_only;
    unsigned timeout_ms; /* for each request; 0 selects the default */
};

/* Sets whether the user may be prompted for an MFA code. The default is false. Call this before
 * other threads start. */
void credential_fetch_allow_prompts(bool is_allowed);

/* Checks the configuration without running a program or sending a request. The errors are those of
 * credential_chain_find. */
MUSTCHECK enum errc credential_fetch_check(const struct credential_options *options,
                                           struct err *err);
/* The caller owns *ret after OK. *ret_is_stored is true if the key comes straight from a file or a
 * variable, so that fetching it again is cheap. ERR_UNAVAILABLE: a later attempt may succeed. */
MUSTCHECK enum errc credential_fetch(const struct credential_options *options,
                                     const atomic_bool *is_cancelled, struct aws_key *ret,
                                     bool *ret_is_stored, struct err *err);

#endif

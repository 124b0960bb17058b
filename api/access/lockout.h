/* Finds resource policies that lock everybody out of a secret or a KMS key in this region.
 *
 * A policy written for AWS can mean something else on this server. For example, a Deny that exempts
 * one VPC endpoint applies to everybody, because no request has the key aws:SourceVpce. So does a
 * Deny that exempts only nonexistent roles. PutResourcePolicy refuses a policy that locks out its
 * caller, but imports and replication do not.
 *
 * A Deny is reported only if it certainly applies to every caller. A Deny that depends on the
 * caller's choices, such as its address or TLS, is not reported. One thread at a time. */
#ifndef API_ACCESS_LOCKOUT_H
#define API_ACCESS_LOCKOUT_H

#include "api/access/principal_index.h"
#include "model/policy.h"
#include "model/secret_id.h"

enum { LOCKOUT_WHY = 256 };

enum lockout_kind {
    LOCKOUT_NONE,
    LOCKOUT_OTHER, /* everybody is denied an action other than reading */
    LOCKOUT_READS, /* nobody may read the value, or decrypt with the key */
};

struct lockout {
    enum lockout_kind kind;
    char why[LOCKOUT_WHY]; /* a sentence in printable ASCII */
};

/* Reusable across secrets. Zero the struct, then set `region` and `principals.credentials`. */
struct lockout_checker {
    const char *region; /* borrowed */
    struct principal_index principals;
    /* The most recently compiled policy, cached because consecutive secrets often have the same
     * policy. `text` and `policy` are owned. */
    char *text;
    enum policy_use use;
    struct policy *policy;
    enum policy_fault fault;
};

void lockout_checker_fini(struct lockout_checker *checker);

/* Checks whether the secret's resource policy locks everybody out. Reads the secret's name, suffix,
 * tags and policy. Errors: ERR_NO_MEMORY, and errors from reading `view`. */
MUSTCHECK enum errc lockout_check(struct lockout_checker *checker, const struct view *view,
                                  const char *account, const Redoubt__Secret *secret,
                                  struct lockout *ret);
/* Checks one related key of `key` (storage/related_keys.h), and writes its ARN. Not even the root
 * has a right that the key's policy does not give, so a missing Allow locks everybody out too. */
MUSTCHECK enum errc lockout_check_key(struct lockout_checker *checker, const struct view *view,
                                      const char *account, const Redoubt__Key *key, size_t part,
                                      char ret_arn[ARN_MAX], struct lockout *ret);

#endif

/* Who asks: the principal behind a request's signature, as permissions, replies and the audit log
 * see it. Borrows from the request's arena, or from what outlives the request. */
#ifndef API_OPERATIONS_CALLER_H
#define API_OPERATIONS_CALLER_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct Redoubt__Session;

enum caller_kind {
    CALLER_ROOT, /* of an account: no identity policies bind it */
    CALLER_USER,
    CALLER_ROLE,   /* a session of a role */
    CALLER_NOBODY, /* of a request that needs no signature; it may do nothing else */
};

struct caller_tag {
    const char *key;
    const char *value;
};

/* The claims of a web identity token that stay with its session. */
struct caller_claims {
    const char *subject; /* NULL: the session has no such claims */
    const char *audience;
    const char *const *methods; /* of authentication: the claim "amr" */
    size_t n_methods;
};

struct caller {
    enum caller_kind kind;
    const char *access_key_id;
    const char *account;
    /* arn:aws:iam::A:root, ...:user/PATH/NAME, arn:aws:sts::A:assumed-role/ROLE/SESSION */
    const char *arn;
    const char *partition; /* of the region that the request is signed for, and in `arn`; NULL: none
                              signed, or it came by an administrator's call */
    const char *user_id;   /* as GetCallerIdentity shows it: account, AIDA..., AROA...:SESSION */
    const char *name;      /* of the user or the role; NULL: root, or whom the root vouches for */
    const char *entry;     /* the directory's entry that holds the permissions; NULL: likewise */
    uint64_t epoch;        /* of the directory, when the caller was found in it */
    uint64_t revision;     /* likewise; 0: the caller is not in the directory */
    uint64_t sign_outs;    /* the digest of the ended sessions, when the caller was found */
    bool has_boundary;     /* the user or the role has a permissions boundary */

    /* Of temporary credentials. */
    bool is_temporary;
    /* The content of the session token. It is NULL for a session of the credentials file. */
    const struct Redoubt__Session *session;
    /* The credentials come from GetSessionToken or GetFederationToken. As in AWS, they cannot use
     * IAM, so that a stolen session cannot be turned into a permanent key. */
    bool is_restricted;
    int64_t issued_ms;
    int64_t expires_ms;
    const char *session_name;            /* of a role's session; NULL: none */
    const char *issuer_id;               /* with a session's name: the user's or role's own... */
    const char *issuer_arn;              /* ... id and ARN; NULL: none */
    const char *provider;                /* that vouched for a web identity; NULL: none */
    struct caller_claims claims;         /* of that web identity */
    const char *const *session_policies; /* documents that narrow the session */
    size_t n_session_policies;
    const struct caller_tag *tags; /* of the user or role and the session */
    size_t n_tags;
    size_t n_transitive_tags;    /* so many, from the first, go on into a role that it assumes */
    const char *source_identity; /* given when the first role was assumed; NULL: none */
};

/* Returns a number for limits that apply to each caller. All sessions of a user or a role count as
 * one caller, because anybody can have many sessions. */
static inline uint64_t caller_hash(const struct caller *caller) {
    const char *id = caller->issuer_id != NULL ? caller->issuer_id : caller->user_id;

    return fnv1a(FNV1A_START, id, strlen(id));
}

#endif

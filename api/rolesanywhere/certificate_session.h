/* Derives the identity of a session from a client's certificate, and checks the role's trust policy
 * for it, by the rules of AWS's "IAM Roles Anywhere trust model". Worker threads. */
#ifndef API_ROLESANYWHERE_CERTIFICATE_SESSION_H
#define API_ROLESANYWHERE_CERTIFICATE_SESSION_H

#include "api/sts/sts_session.h"
#include "crypto/pki/pki_certificate.h"

#define CERTIFICATE_SERVICE_PRINCIPAL "rolesanywhere.amazonaws.com"

/* The terms on which a trusted certificate may ask for a role. All pointers are borrowed. */
struct certificate_terms {
    const char *account;    /* owns the trust anchor, and must own the role */
    const char *source_arn; /* the trust anchor's stored ARN, never the caller's spelling of it */
    /* The profile limits the session. If it is NULL, all attributes become tags, no policy narrows
     * the session, and the caller cannot choose the session's name. */
    const Redoubt__AnywhereProfile *profile;
    const Redoubt__DirectoryEntry *machine; /* NULL unless the caller is an enrolled machine */
    int64_t seconds;                        /* the longest session */
};

/* Sets the session's tags and source identity, and its name unless it has one. Then finds the role
 * and evaluates its trust policy. A missing role fails like a role that does not trust the caller,
 * with ERR_ACCESS_DENIED. */
MUSTCHECK enum errc certificate_session_assume(struct op_context *context,
                                               const struct pki_certificate *certificate,
                                               const struct certificate_terms *terms,
                                               const char *role_arn, Redoubt__Session *session,
                                               const Redoubt__Role **ret);

#endif

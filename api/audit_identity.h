/* Who made a call, as records of the audit trail tell it (userIdentity). Pure. */
#ifndef API_AUDIT_IDENTITY_H
#define API_AUDIT_IDENTITY_H

#include "api/access/web_identity.h"
#include "api/operations/caller.h"
#include "base/buf.h"
#include "crypto/pki/pki_certificate.h"

/* All borrowed. */
struct audit_identity {
    const struct caller *caller;        /* NULL: there was no valid signature */
    const char *claimed_key;            /* the access key's id in the request then; NULL: none */
    const char *invoked_by;             /* the service that called for the caller; NULL: none did */
    const struct web_identity *vouched; /* of CALLER_NOBODY: whom a provider's token names; NULL:
                                           none that is believed */
    /* These two members are those of struct op_context. */
    const struct pki_certificate *certificate;
    const char *certificate_account;
};

/* Appends an object. */
void audit_identity_write(struct buf *out, const struct audit_identity *identity);

#endif

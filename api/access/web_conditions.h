/* Derives condition keys from the claims of a web identity token. Each key is named ISSUER:CLAIM,
 * where ISSUER is the issuer's URL without "https://".
 *
 * The standard keys follow the IAM User Guide, "Available keys for AWS OIDC federation". Unlike in
 * AWS, a trust policy can also test any other scalar or list claim. A claim is left out if its key
 * could be mistaken for a standard key, a service's key or another provider's key. The functions
 * have no side effects, and any thread may call them. */
#ifndef API_ACCESS_WEB_CONDITIONS_H
#define API_ACCESS_WEB_CONDITIONS_H

#include "api/operations/caller.h"
#include "base/arena.h"
#include "model/policy_request.h"

#include <jansson.h>

struct web_conditions {
    struct policy_key *keys; /* for the role's trust policy */
    size_t n;
    const char *const *methods; /* the claim "amr", which is stored in the session */
    size_t n_methods;
};

/* `claims` come from a verified token, and `audience` is the value of ISSUER:aud. The result lives
 * in the arena and borrows `audience`. The caller must check the arena for failure. */
void web_conditions_of_token(const char *issuer, const json_t *claims, const char *audience,
                             struct arena *arena, struct web_conditions *ret);

enum { WEB_SESSION_CONDITIONS = 3 };

/* Writes the condition keys ISSUER:sub, ISSUER:aud and ISSUER:amr to `ret`, and returns the number
 * of keys. Every request from a web identity session has these keys. The keys borrow from `caller`.
 * Check arena->failed afterwards. */
size_t web_conditions_of_session(const struct caller *caller, struct arena *arena,
                                 struct policy_key ret[WEB_SESSION_CONDITIONS]);

#endif

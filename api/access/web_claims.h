/* Reads the claims of a web identity token that configure the session. Their names begin with
 * https://aws.amazon.com/.
 *
 *     "https://aws.amazon.com/tags": {"principal_tags": {"team": ["blue"]},
 *                                     "transitive_tag_keys": ["team"]},
 *     "https://aws.amazon.com/source_identity": "alice",
 *     "https://aws.amazon.com/roles": ["arn:aws:iam::123456789012:role/deploy"]
 *
 * Providers that cannot nest claims write .../tags/principal_tags/team and
 * .../tags/transitive_tag_keys instead. Any thread may call these functions. */
#ifndef API_ACCESS_WEB_CLAIMS_H
#define API_ACCESS_WEB_CLAIMS_H

#include "api/access/session_tags.h"

#include <jansson.h>

struct web_claims {
    struct sts_tags tags;
    const char *source_identity; /* NULL if the token has none */
    struct str_list roles;       /* if present, the token is valid only for these role ARNs */
};

/* The result lives in the arena. A malformed claim fails with ERR_INVALID_IDENTITY_TOKEN. Ignoring
 * the claim instead could give the session more permissions than the provider intended. */
MUSTCHECK enum errc web_claims_read(const json_t *claims, struct arena *arena,
                                    struct web_claims *ret, struct err *err);
/* Returns true if the token has no roles claim, or if the claim lists `role_arn`. */
bool web_claims_admit(const struct web_claims *claims, const char *role_arn);

#endif

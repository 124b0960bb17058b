/* The client's side of OpenID Connect's authorization code flow (Core 3.1) with PKCE (RFC 7636),
 * for the console's sign-in. Any thread. */
#ifndef API_ACCESS_CODE_FLOW_H
#define API_ACCESS_CODE_FLOW_H

#include "api/access/web_identity.h"

enum {
    CODE_FLOW_CALL_MS = 8 * 1000,   /* for each call to the token or UserInfo endpoint */
    CODE_FLOW_ANSWER = 256 * 1024,  /* the largest response of these endpoints */
    CODE_FLOW_CODE_MAX = 8 * 1024,  /* Entra's codes have some 2000 characters */
    CODE_FLOW_REQUEST = 128 * 1024, /* room for a URL or a form, with every byte percent-encoded */
};

/* One sign-in. All members are borrowed. */
struct code_flow {
    const struct web_provider *provider;
    const char *redirect_uri;
    const char *state;
    const char *nonce;
    const char *verifier;
    const char *code;   /* from the authorization response */
    const char *issuer; /* from the response's parameter "iss" or "from", or "" */
};

/* Appends the redirect address, given the console's address in flow->redirect_uri. If the console
 * has several issuers, every response must say where it comes from. A provider that does not name
 * itself therefore gets an address of its own (RFC 9700, 4.4.2). */
void code_flow_write_redirect(const struct web_providers *providers, const struct code_flow *flow,
                              const struct web_endpoints *endpoints, struct buf *out);

/* Appends the URL of the authorization request. It needs neither `code` nor `issuer`. */
void code_flow_write_url(const struct code_flow *flow, const struct web_endpoints *endpoints,
                         struct buf *out);

/* Fetches the provider's endpoints, unless they are known. This function blocks. The message of
 * ERR_UNAVAILABLE is meant for the person who signs in. */
MUSTCHECK enum errc code_flow_discover(struct web_providers *providers,
                                       const struct web_provider *provider,
                                       const atomic_bool *is_cancelled, struct web_endpoints *ret,
                                       struct err *err);

/* Redeems the code, verifies the ID token and returns its claims, owned. If the token lacks the
 * claim for the name or the groups, the UserInfo endpoint supplies it. This function blocks.
 * Errors: ERR_ACCESS_DENIED and ERR_UNAVAILABLE, with messages for the person who signs in. */
MUSTCHECK enum errc code_flow_redeem(struct web_providers *providers, const struct code_flow *flow,
                                     const atomic_bool *is_cancelled, json_t **ret,
                                     struct err *err);

#endif

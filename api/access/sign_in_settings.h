/* The member "console" of a provider in [identity] web_providers, and the rules by which it turns a
 * person's claims into roles and a session name (docs/console.md). No I/O. Any thread. */
#ifndef API_ACCESS_SIGN_IN_SETTINGS_H
#define API_ACCESS_SIGN_IN_SETTINGS_H

#include "base/errc.h"

#include <jansson.h>
#include <stdbool.h>

enum {
    SIGN_IN_RULES_MAX = 200,
    SIGN_IN_TEXT_MAX = 1024, /* bounds every string in the settings */
    SIGN_IN_NAME_MAX = 64,   /* IAM's limit for the name of a session */
};

/* The strings point into `json`. */
struct sign_in_settings {
    json_t *json; /* owned; NULL if the provider has no member "console" */
    const char *client_id;
    const char *secret_file; /* the unresolved path; NULL for a public client */
    const char *label;       /* for the page's button; may be NULL */
    const char *scopes;      /* separated by spaces; NULL: discovery decides */
    const char *name_claim;
    const char *groups_claim;
    const json_t *rules; /* objects with "group" and "role" */
};

/* Every role must belong to `account`. ERR_CORRUPT names the member that is wrong. */
MUSTCHECK enum errc sign_in_settings_read(const json_t *json, const char *account,
                                          struct sign_in_settings *ret, struct err *err);
void sign_in_settings_fini(struct sign_in_settings *settings);

/* Returns the claim with this name. If there is none, a name such as "realm_access.roles" is taken
 * as a path through nested objects. Returns NULL if that fails too. */
const json_t *sign_in_claim(const json_t *claims, const char *name);

/* Stores the ARNs of the roles that fit the person's groups, in the order of the rules and without
 * duplicates. The strings belong to `settings`. ERR_ACCESS_DENIED explains why no role fits. */
MUSTCHECK enum errc sign_in_roles(const struct sign_in_settings *settings, const json_t *claims,
                                  const char *ret[SIGN_IN_RULES_MAX], size_t *ret_n,
                                  struct err *err);

/* Derives the session's name. The name claim is used unchanged if IAM allows it and it has no '='.
 * Any other name ends in '=' and a hash of the claim, so two people never get one name. */
void sign_in_name(const struct sign_in_settings *settings, const json_t *claims,
                  char ret[SIGN_IN_NAME_MAX + 1]);

#endif

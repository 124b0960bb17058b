/* Decides which secret systemd wants when it connects for LoadCredential=.
 *
 * systemd sends no bytes. It binds its end of the connection to the abstract address
 * "\0RANDOM/unit/UNIT/NAME" (systemd.exec(5)). Any thread may call these functions. */
#ifndef SERVER_AGENT_CREDENTIAL_REQUEST_H
#define SERVER_AGENT_CREDENTIAL_REQUEST_H

#include "server/app/secret_value.h"

enum { CREDENTIAL_TEXT = 108 }; /* the size of a Unix socket's address */

/* Both members are printable ASCII. */
struct credential_request {
    char unit[CREDENTIAL_TEXT];
    char name[CREDENTIAL_TEXT];
};

/* Parses the `len` bytes of a peer's sun_path. Returns ERR_INVALID_PARAMETER for any other form. */
MUSTCHECK enum errc credential_request_parse(const char *address, size_t len,
                                             struct credential_request *ret, struct err *err);
/* A valid name has no character that systemctl would expand as a pattern. */
bool unit_name_is_valid(const char *name);

/* Each element is "NAME=SECRET[#KEY]", and is borrowed. */
struct credential_aliases {
    char *const *all;
    size_t n;
};

/* Returns ERR_INVALID_PARAMETER for an invalid or repeated alias. An ARN must belong to `region`,
 * because one watch follows one region. `region` is NULL if no option names it. */
MUSTCHECK enum errc credential_aliases_check(const struct credential_aliases *aliases,
                                             const char *region, struct err *err);
/* Finds the secret of a credential. Unless the name is an alias, each "~" before the first "#"
 * stands for "/". `ret->key` is borrowed from `name` or `aliases`. */
MUSTCHECK enum errc credential_resolve(const struct credential_aliases *aliases, const char *name,
                                       struct secret_reference *ret, struct err *err);

#endif

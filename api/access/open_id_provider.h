/* Reads the directory entries of OpenID Connect providers created through IAM. Any thread may call
 * these functions. */
#ifndef API_ACCESS_OPEN_ID_PROVIDER_H
#define API_ACCESS_OPEN_ID_PROVIDER_H

#include "storage/directory.h"

enum { OPEN_ID_PROVIDER_ID = 64, OPEN_ID_PROVIDERS_MAX = 100 /* in an account */ };

/* Computes the id of a provider's directory entry. `url` must not include "https://". */
void open_id_provider_id(const char *url, char out[OPEN_ID_PROVIDER_ID + 1]);
/* Finds the account's provider for a token's `issuer`. *ret is owned, or NULL if none exists. */
MUSTCHECK enum errc open_id_provider_of_issuer(const struct view *view, const char *account,
                                               const char *issuer, Redoubt__DirectoryEntry **ret);

#endif

/* Issues and opens the NextTokens of Secrets Manager and the markers of KMS.
 *
 * If the account has a failover group, a token is bound to the signing region, and its key is
 * derived from a session key. Every member that can answer for that region then accepts it, for as
 * long as that session key exists. Any other token works only in this region. Worker threads. */
#ifndef API_ACCESS_PAGE_TOKEN_H
#define API_ACCESS_PAGE_TOKEN_H

#include "api/operations/op.h"
#include "storage/view.h"

/* `query` has everything that selects and orders the list. *ret is in the arena. */
MUSTCHECK enum errc page_token_seal(struct op_context *context, const char *operation,
                                    const char *query, const struct list_position *position,
                                    const char **ret);
/* Returns ERR_INVALID_NEXT_TOKEN unless `text` was issued for this operation and query. */
MUSTCHECK enum errc page_token_open(struct op_context *context, const char *operation,
                                    const char *query, const char *text, struct list_position *ret);

#endif

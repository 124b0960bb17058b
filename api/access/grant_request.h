/* Extracts the members of a CreateGrant request that authorization needs. Pure functions. */
#ifndef API_ACCESS_GRANT_REQUEST_H
#define API_ACCESS_GRANT_REQUEST_H

#include "api/access/authorize.h"

/* Returns the encryption context pairs in the request's Constraints, or NULL. Unless `ret_type` is
 * NULL, it receives "EncryptionContextEquals" or "EncryptionContextSubset". */
const struct text_map *grant_request_constraint(const struct access_question *question,
                                                const char **ret_type);
/* Returns the request's Operations member, or NULL if the client did not send it. */
const struct str_list *grant_request_operations(const struct access_question *question);

#endif

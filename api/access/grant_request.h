/* Reads a CreateGrant request, for policy conditions and for delegation by grants. Pure. */
#ifndef API_ACCESS_GRANT_REQUEST_H
#define API_ACCESS_GRANT_REQUEST_H

#include "api/access/authorize.h"

/* Returns the constraint's pairs, or NULL. The optional *ret_type receives its name. */
const struct text_map *grant_request_constraint(const struct access_question *question,
                                                const char **ret_type);
/* Returns NULL if the request lists no operations. */
const struct str_list *grant_request_operations(const struct access_question *question);

#endif

/* Prints lists of accounts, users, roles, policies and access keys, as a table or as JSON. */
#ifndef SERVER_CLI_IDENTITY_ROWS_H
#define SERVER_CLI_IDENTITY_ROWS_H

#include "api/iam/apply/identity_wire.h"
#include "base/buf.h"
#include "base/errc.h"

#include <stdbool.h>

/* `section`: "users", "roles", "policies"; NULL: the accounts. */
void identity_rows_print(const struct identity_book *book, const char *section, bool is_json);
/* `answer` is the reply of ListAccessKeys. ERR_MALFORMED: what is printed is not whole. */
MUSTCHECK enum errc identity_key_rows_print(const struct buf *answer, bool is_json);

#endif

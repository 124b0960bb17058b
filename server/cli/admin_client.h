/* A request to the administrator's listener of the server that runs on a data folder: plain
 * HTTP/1.1 over its socket, waited for, everything bounded. For the tools of an operator. */
#ifndef SERVER_CLI_ADMIN_CLIENT_H
#define SERVER_CLI_ADMIN_CLIENT_H

#include "api/admin/admin_wire.h"
#include "base/buf.h"
#include "base/errc.h"
#include "server/command/socket_client.h"

#include <stdbool.h>
#include <stdio.h>

/* The same of the server at this place, its data folder or the URL of its API: `ask` by POST or,
 * with NULL, a GET.
 *
 * With `ret_is_unclear` it insists, for a page of long work that can be done twice: it asks again
 * for some ten seconds, while the region has no leader or an answer was lost. Then *ret_is_unclear
 * is set (and never cleared): what was asked may have been done before the answer that came. */
MUSTCHECK enum errc admin_client_ask(const char *place, const char *path,
                                     const struct admin_ask *ask, bool *ret_is_unclear,
                                     struct buf *answer, struct err *err);
/* The same, with the answer read by `table` into *ret. What is owned in *ret is the caller's in any
 * case. */
MUSTCHECK enum errc admin_client_fetch(const char *place, const char *path,
                                       const struct admin_ask *ask, bool *ret_is_unclear,
                                       const struct json_struct *table, void *ret, struct err *err);
/* The same, with the answer printed as it came; `out` may be NULL. */
MUSTCHECK enum errc admin_client_print(const char *place, const char *path,
                                       const struct admin_ask *ask, bool *ret_is_unclear, FILE *out,
                                       struct err *err);
/* A line of its own on standard output, as JSON; `comma` is "" or "," and ends the line before. */
void print_json_row(const char *comma, const struct json_struct *table, const void *row);

#endif

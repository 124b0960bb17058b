/* Secrets of another time or place on their way into the region, by a node's socket. */
#ifndef SERVER_CLI_SECRETS_CALL_H
#define SERVER_CLI_SECRETS_CALL_H

#include "api/restore/restore_report.h"
#include "base/buf.h"
#include "base/errc.h"

#include <stdbool.h>

/* All borrowed. */
struct secrets_call {
    const char *data;          /* folder of the node */
    const char *path;          /* SECRET_RESTORE_PATH or SECRET_IMPORT_PATH */
    const char *account;       /* of all of them */
    const struct buf *secrets; /* encoded PastSecrets */
    bool is_dry_run, takes_namesakes, forces_links;
};

/* *ret has a row for each. *ret_is_unclear as in admin_client_fetch. */
MUSTCHECK enum errc secrets_call(const struct secrets_call *call, struct restore_page *ret,
                                 bool *ret_is_unclear, struct err *err);

#endif

/* Visits users and roles as simulated callers, with their policies. Any thread. */
#ifndef API_ACCESS_PRINCIPAL_SCAN_H
#define API_ACCESS_PRINCIPAL_SCAN_H

#include "api/access/simulation.h"
#include "storage/directory.h"

/* The function borrows `simulation`, whose context has the caller, an arena for this visit, and the
 * most favourable origin. Setting *ret_stops ends the scan after this principal. */
typedef enum errc principal_fn(void *arg, struct simulation *simulation, const char *arn,
                               bool *ret_stops);

/* Visits the principals of `account`, or of all accounts if that is NULL. `after` is the position
 * of the scan. It begins as "", and is "" again when the scan has reached the end. */
MUSTCHECK enum errc principal_scan(const struct op_context *context, const char *account,
                                   struct directory_name *after, principal_fn *visit, void *arg);

#endif

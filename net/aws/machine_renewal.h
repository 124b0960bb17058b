/* Renews the certificate of an enrolled machine, each time with a new key (docs/machines.md).
 *
 * Several processes may renew at once, because a lock on the machine's folder lets only one of them
 * proceed. The process must be able to write to that folder. Calls block. Any thread. */
#ifndef NET_AWS_MACHINE_RENEWAL_H
#define NET_AWS_MACHINE_RENEWAL_H

#include "base/errc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Renews the certificate if a third of its lifetime has passed. `folder` is NULL for the default
 * folder, and `is_cancelled` may be NULL.
 *
 * *ret_wait_ms is always set to the time after which the function should be called again. It is at
 * most a minute, so that a caller notices a new enrolment or a suspended machine. A machine that is
 * not enrolled gives OK. The function logs each renewal and each failure. */
MUSTCHECK enum errc machine_renew_if_due(const char *folder, const atomic_bool *is_cancelled,
                                         unsigned *ret_wait_ms, struct err *err);

#endif

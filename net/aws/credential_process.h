/* Runs a profile's credential_process and waits for it. Any thread. */
#ifndef NET_AWS_CREDENTIAL_PROCESS_H
#define NET_AWS_CREDENTIAL_PROCESS_H

#include "net/aws/aws_key.h"

#include <stdatomic.h>

/* Splits `command` into words and runs it without a shell, as botocore does. Earlier releases used
 * a shell, so a command that fails that way and contains shell syntax is run again by /bin/sh.
 *
 * With `may_prompt`, the program has the terminal, standard input and standard error, and enough
 * time for a person to answer. `is_cancelled` may be NULL. *ret must be empty, and is owned by the
 * caller after OK. ERR_INVALID_PARAMETER quotes neither the program's arguments nor its output. */
MUSTCHECK enum errc credential_process_run(const char *command, bool may_prompt,
                                           const atomic_bool *is_cancelled, struct aws_key *ret,
                                           struct err *err);

#endif

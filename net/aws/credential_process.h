/* Runs a profile's credential_process and waits for it. Any thread may call these functions. */
#ifndef NET_AWS_CREDENTIAL_PROCESS_H
#define NET_AWS_CREDENTIAL_PROCESS_H

#include "net/aws/aws_key.h"

#include <stdatomic.h>

/* Splits `command` into words and runs it without a shell, as botocore does. If the program cannot
 * be started, or it fails and the command contains shell syntax, the command is run again by
 * /bin/sh, because earlier releases always used a shell.
 *
 * If `may_prompt` is set, the program inherits the terminal, standard input and standard error, and
 * gets enough time for a person to answer. `is_cancelled` may be NULL. *ret must be empty, and the
 * caller owns it after OK. Error messages contain neither the program's arguments nor its
 * output. */
MUSTCHECK enum errc credential_process_run(const char *command, bool may_prompt,
                                           const atomic_bool *is_cancelled, struct aws_key *ret,
                                           struct err *err);

#endif

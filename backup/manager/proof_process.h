/* Runs backup_verify in a child process, so that a failure of the scratch store cannot end the
 * server, and so that the memory goes back to the system afterwards. */
#ifndef BACKUP_MANAGER_PROOF_PROCESS_H
#define BACKUP_MANAGER_PROOF_PROCESS_H

#include "backup/manager/backup_manager.h"
#include "backup/verify.h"

/* The hidden subcommand that calls proof_child_run. */
#define PROOF_CHILD "proof-child"

/* Calls backup_verify(verify) in a child process, which opens the target named in `options`.
 * Returns the result of that call, or ERR_UNAVAILABLE if the child was cancelled or did not finish.
 * ERR_UNAVAILABLE does not mean that the backup is damaged, and the caller must then remove the
 * scratch folder. Borrows all arguments. Any thread may call this function. */
MUSTCHECK enum errc proof_process_run(const struct backup_manager_options *options,
                                      const struct verify_options *verify, struct proof *ret,
                                      struct err *err);

/* The main function of the child. Returns the exit status. */
int proof_child_run(void);

#endif

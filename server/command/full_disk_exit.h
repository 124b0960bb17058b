/* Decides what the process does when the store cannot continue because its disk is full
 * (storage/engine/full_disk.h). Call these functions on the main thread. */
#ifndef SERVER_COMMAND_FULL_DISK_EXIT_H
#define SERVER_COMMAND_FULL_DISK_EXIT_H

/* Installs the default handler, which prints the reason and exits with status 1. `argv` must stay
 * valid, because a restart uses it. */
void full_disk_exit_init(char **argv);
/* Makes the default handler remove `folder`, which is empty once the scratch store in it has been
 * removed. Borrows the path until the next call. NULL removes nothing. */
void full_disk_exit_removes(const char *folder);
/* For a server that is starting or stopping: the process logs the reason and exits with `status`.
 */
void full_disk_exit_with(int status);
/* For a running server: the process logs the reason and executes itself again. The new process
 * frees the node's emergency space and recovers the store as after a crash. */
void full_disk_exit_by_restart(void);

#endif

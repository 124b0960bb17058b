/* Decides what the process does when the store cannot continue because its disk is full
 * (storage/engine/full_disk.h). Call these functions on the main thread. */
#ifndef SERVER_COMMAND_FULL_DISK_EXIT_H
#define SERVER_COMMAND_FULL_DISK_EXIT_H

/* Installs the default handler, which prints the reason and exits with status 1. `argv` must stay
 * valid, because a restart uses it. */
void full_disk_exit_init(char **argv);
/* Registers a command's temporary folder, so that an exit on a full disk does not leave it behind.
 * The folder may contain only a scratch store, which the storage engine deletes before the exit.
 * The path is borrowed until the next call. Pass NULL to cancel the registration. */
void full_disk_exit_removes(const char *folder);
/* For a server that is starting or stopping: the process logs the reason and exits with `status`.
 */
void full_disk_exit_with(int status);
/* For a running server: the process logs the reason and executes itself again. The new process
 * frees the node's emergency space and recovers the store as after a crash. */
void full_disk_exit_by_restart(void);
/* Makes a server execute itself again after fatal damage to its store (storage/engine/damage.h).
 * The new process finds the record of the damage, and rebuilds the node. */
void damage_exit_by_restart(void);

#endif

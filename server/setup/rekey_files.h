/* Copies the authority and the certificates from `redoubt rekey` out of the data folder, and into
 * the configured files. The server cannot do that itself (server/config/renewed_files.h). */
#ifndef SERVER_SETUP_REKEY_FILES_H
#define SERVER_SETUP_REKEY_FILES_H

#include "server/command/command.h"

/* The command `redoubt rekey files`. It needs no running server. */
command_fn rekey_files_run;

#endif

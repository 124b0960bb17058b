/* Carries out this node's part of `redoubt rekey`. It derives the files of trusted certificates
 * from the stored order (api/rekey_order.h), reports the progress, and follows the directory's
 * record of a theft (storage/incident.h). Main thread. */
#ifndef SERVER_REKEY_KEEPER_H
#define SERVER_REKEY_KEEPER_H

#include "server/subsystems.h"

/* Call this every second. */
void rekey_keeper_follow_incident(struct parts *parts);
/* Returns true if a file has changed. The caller then selects and loads the certificates again. */
bool rekey_keeper_write_files(struct parts *parts);
/* Call this after the node has loaded its certificates, and before it looks for a due renewal. */
void rekey_keeper_publish(struct parts *parts);

#endif

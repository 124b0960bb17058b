/* Recognises log entries that only record that another region was heard. A restored region asks its
 * peers again in any case, so a backup loses nothing while such entries wait. Pure. */
#ifndef BACKUP_HEARTBEATS_H
#define BACKUP_HEARTBEATS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns true if every command of a CORE_COMMAND entry is a message without items and without a
 * group's configuration. An unknown or damaged command is no heartbeat. */
bool entry_has_only_heartbeats(const uint8_t *data, size_t len);

#endif

/* Dates a log entry by the timestamps that leaders put into commands. Point-in-time restores use
 * this date. The functions have no side effects. */
#ifndef STATE_COMMANDS_ENTRY_DATE_H
#define STATE_COMMANDS_ENTRY_DATE_H

#include <stddef.h>
#include <stdint.h>

/* Returns the latest timestamp in the commands of a CORE_COMMAND entry, or 0 if none has one.
 * Unknown and damaged commands are ignored. */
int64_t entry_date_ms(const uint8_t *data, size_t len);
/* Returns the latest time at which a key in the entry's DIRECTORY_MERGE commands was deactivated or
 * deleted, or 0. Such a command has no timestamp, but cannot be older than its records. The result
 * comes from another region's clock, and may be long before the entry. */
int64_t entry_merged_ms(const uint8_t *data, size_t len);

#endif

/* Dates a log entry by the timestamps that leaders put into commands. Point-in-time restores use
 * this date. The functions have no side effects. */
#ifndef STATE_COMMANDS_ENTRY_DATE_H
#define STATE_COMMANDS_ENTRY_DATE_H

#include <stddef.h>
#include <stdint.h>

/* Returns the latest timestamp in the commands of a CORE_COMMAND entry, or 0 if none has one.
 * Unknown and damaged commands are ignored. */
int64_t entry_date_ms(const uint8_t *data, size_t len);

#endif

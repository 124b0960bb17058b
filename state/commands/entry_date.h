/* When an entry of the log was made, by the dates that leaders put into commands: what "the state
 * as of that moment" means. Pure. */
#ifndef STATE_COMMANDS_ENTRY_DATE_H
#define STATE_COMMANDS_ENTRY_DATE_H

#include <stddef.h>
#include <stdint.h>

/* The latest date in the commands of an entry (CORE_COMMAND); 0: none has one. Of commands that
 * this release does not know, as of damaged ones, it says nothing. */
int64_t entry_date_ms(const uint8_t *data, size_t len);

#endif

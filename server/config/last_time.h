/* Stores the last region time that this node knew in a file of the data folder.
 *
 * A server trusts its clock at startup. If all clocks of a region are wrongly days ahead, the
 * background jobs would permanently delete secrets too early. The jobs therefore compare the clock
 * with this file, and warn and wait after a large jump. Any thread, one at a time. */
#ifndef SERVER_CONFIG_LAST_TIME_H
#define SERVER_CONFIG_LAST_TIME_H

#include <stdbool.h>
#include <stdint.h>

/* Returns milliseconds since 1970, or 0 if the time is unknown. */
int64_t last_time_read(const char *data);
/* Returns false on failure, and the file is then unchanged. */
bool last_time_write(const char *data, int64_t time_ms);

#endif

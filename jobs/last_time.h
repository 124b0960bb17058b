/* Saves the latest known reading of the region's clock in a file in the data folder.
 *
 * A server trusts its clock at startup. If all clocks of a region were wrongly days ahead, the
 * background jobs would permanently delete secrets too early. The jobs therefore compare the clock
 * with the saved time, and after a large jump they log a warning and wait. Any thread may call
 * these functions, but not concurrently. */
#ifndef JOBS_LAST_TIME_H
#define JOBS_LAST_TIME_H

#include <stdbool.h>
#include <stdint.h>

/* Reads the time saved in the folder `data`, in milliseconds since 1970. Returns 0 if unknown. */
int64_t last_time_read(const char *data);
/* Returns false on failure, and the file is then unchanged. */
bool last_time_write(const char *data, int64_t time_ms);

#endif

/* Shows the progress of a long command on one line of standard error, if that is a terminal. */
#ifndef SERVER_COMMAND_PROGRESS_H
#define SERVER_COMMAND_PROGRESS_H

#include <stdint.h>

/* `total` is 0 if it is unknown. The line is redrawn at most ten times a second. */
void progress_show(const char *what, uint64_t n, uint64_t total);
/* Erases the progress line. Call this before printing anything else. */
void progress_clear(void);

#endif

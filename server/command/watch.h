/* Implements --watch, which prints a command's output every second. On a terminal, each page of
 * output replaces the previous one. */
#ifndef SERVER_COMMAND_WATCH_H
#define SERVER_COMMAND_WATCH_H

#include "base/errc.h"

#include <stdio.h>

/* Writes one page of output to `out`. An error is shown on the page, and does not end the loop. */
typedef enum errc watch_fn(void *arg, FILE *out, struct err *err);

/* Runs until the program is interrupted or its output is closed. Returns the exit status. */
int watch_page(watch_fn *write_page, void *arg);

#endif

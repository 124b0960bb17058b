/* Prints a page every second. On a terminal, each page replaces the one before. */
#ifndef SERVER_COMMAND_WATCH_H
#define SERVER_COMMAND_WATCH_H

#include "base/errc.h"

#include <stdio.h>

/* Writes the page to `out`. An error is shown on the page, and the watch goes on. */
typedef enum errc watch_fn(void *arg, FILE *out, struct err *err);

/* Runs until the program is interrupted or its output is closed. Returns the exit status. */
int watch_page(watch_fn *write_page, void *arg);

#endif

/* Brings the secrets of a source into the region whose server runs on this machine, some at a time,
 * and tells what became of each.
 *
 * Values go from the source's memory to the server's socket, and are nowhere else. What is here as
 * it is there is passed over, so a run that was cut off goes on where it ended. One thread. */
#ifndef SERVER_CLI_IMPORT_RUN_H
#define SERVER_CLI_IMPORT_RUN_H

#include "base/errc.h"
#include "transfer/source.h"

#include <stdatomic.h>
#include <stdbool.h>

/* All borrowed. */
struct import_options {
    const char *data;    /* folder of the server */
    const char *account; /* that gets the secrets; NULL: the one that has them there */
    const char *usual;   /* where the place has no accounts */
    bool is_dry_run, replaces, is_json, is_without_policies;
    const atomic_bool *is_cancelled;
};

/* Prints, and returns the exit status: 0, 1 where a secret could not come, and of a dry run 3 where
 * something would change. */
int import_run(const struct import_options *options, struct source *source);

#endif

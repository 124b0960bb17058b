/* Imports the secrets of a source into a region, in batches.
 *
 * Values go from the source's memory to the sink and nowhere else. Secrets that the region already
 * has are skipped, so an interrupted import can be repeated. One thread. */
#ifndef TRANSFER_IMPORT_RUN_H
#define TRANSFER_IMPORT_RUN_H

#include "api/restore/restore_run.h"
#include "transfer/source.h"

/* All borrowed. */
struct import_options {
    struct restore_sink *sink;
    const char *account; /* the destination account; NULL keeps each secret's source account */
    const char *default_account; /* the destination account if the source has no accounts */
    bool replaces, is_without_policies;
};

MUSTCHECK enum errc import_run(const struct import_options *options, struct source *source,
                               struct err *err);

#endif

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
    const char
        *account; /* gets all secrets; if NULL, each secret keeps the account of its source */
    const char *default_account; /* gets the secrets of a source that has no accounts */
    bool replaces, is_without_policies;
};

MUSTCHECK enum errc import_run(const struct import_options *options, struct source *source,
                               struct err *err);

#endif

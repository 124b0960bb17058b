/* Sends selected secrets from a state that was rebuilt from a backup to the running region, in
 * batches. Secret values are passed only to the restore_sink. Use from one thread. */
#ifndef API_RESTORE_RESTORE_RUN_H
#define API_RESTORE_RESTORE_RUN_H

#include "api/restore/past_secrets.h"
#include "api/restore/restore_report.h"
#include "api/restore/secret_choice.h"
#include "storage/view_names.h"

#include <stdatomic.h>

/* The maximum size of a request's PastSecrets message, before base64 encoding. */
enum { RESTORE_REQUEST_BYTES = LIMIT_IDENTITY_DOCUMENT / 4 * 3 };

#define RESTORE_INTERRUPTED                                                                        \
    "interrupted. Completed changes are kept; run the same command again to finish"

/* The destination of a restore or an import. Embed it as the first member of a larger struct. */
struct restore_sink {
    /* Sends encoded PastSecrets of one account, and fills `response` with a row for each secret. */
    enum errc (*send)(struct restore_sink *sink, const char *account, const struct buf *secrets,
                      bool is_dry_run, struct err *err);
    /* Receives the final result for one secret. If `has_failed` is set, the secret could not be
     * read from the source, and row->outcome is meaningless. */
    void (*report)(struct restore_sink *sink, const struct restore_row *row, bool has_failed);
    const char *group; /* the failover group of the secrets that `send` gets, or NULL */
    struct restore_page response;
    bool is_dry_run;
    const atomic_bool *is_cancelled;
};

/* With `only_deleted`, secrets that still exist in the region are left out. */
MUSTCHECK enum errc restore_run(const struct past_source *source,
                                const struct secret_choice *choice, bool only_deleted,
                                struct restore_sink *sink, struct err *err);
/* Restores the listed secrets, and reports them in the same order. */
MUSTCHECK enum errc restore_run_list(const struct past_source *source,
                                     const struct name_place *places, size_t n,
                                     struct restore_sink *sink, struct err *err);

#endif

/* Sends the secrets of `import` and `backup restore-secret` to the local node, and prints the
 * results. */
#ifndef SERVER_CLI_SECRETS_SINK_H
#define SERVER_CLI_SECRETS_SINK_H

#include "api/restore/restore_run.h"
#include "server/command/command.h"

#define SECRETS_DRY_RUN                                                                            \
    OPT_SWITCH("dry-run", "Only show what would change, and exit with 3 if anything would")

/* Extends enum restore_outcome with an outcome for a secret that the import could not read. */
enum { SECRETS_FAILED = RESTORE_REFUSED + 1 };

struct secrets_request {
    struct server *server;
    bool is_import;
    bool overwrites; /* another secret of the same name may be changed */
    bool forces_links;
};

/* Does the work of restore_sink.send, for a sink that prints the results in another way. */
MUSTCHECK enum errc secrets_send(const struct secrets_request *how, struct restore_sink *sink,
                                 const char *account, const struct buf *secrets, bool is_dry_run,
                                 struct err *err);

struct secrets_sink {
    struct restore_sink base;
    struct cli *cli;
    const struct source *source; /* NULL for a restore */
    struct pager pager;
    uint64_t total, outcomes[SECRETS_FAILED + 1];
};

/* Begins the list of results. `source` is borrowed, and is NULL for a restore. */
void secrets_sink_begin(struct secrets_sink *sink, struct cli *cli, const struct source *source,
                        const atomic_bool *is_cancelled);
/* Prints the totals. Sets cli->status if a secret was refused or a dry run found changes. */
void secrets_sink_end(struct secrets_sink *sink);

#endif

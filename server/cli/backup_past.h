/* Rebuilds a past state beside a running node, for the commands that restore parts of it. To keep
 * the load off the server, the command does this itself, in a temporary folder inside the node's
 * data folder. */
#ifndef SERVER_CLI_BACKUP_PAST_H
#define SERVER_CLI_BACKUP_PAST_H

#include "api/restore/past_secrets.h"
#include "api/restore/undo/items.h"
#include "backup/restored.h"
#include "server/cli/backup_source.h"
#include "server/cli/cancelling.h"
#include "server/cli/scratch_folder.h"

#define BACKUP_PAST_OPTIONS                                                                        \
    BACKUP_SOURCE_OPTIONS, OPT(ARG_REGION, "of", "REGION",                                         \
                               "Read the backups of this region, which need not exist any more")
#define BACKUP_PAST_REPLACE                                                                        \
    OPT_SWITCH("replace", "Also restore the policies, tags, replicas and rotation of secrets, "    \
                          "which can give access back")
/* The initializer of a struct backup_past for a command with BACKUP_PAST_OPTIONS. It catches
 * signals, so that an interrupted command still removes its temporary folder. */
#define BACKUP_PAST_OF(cli)                                                                        \
    {                                                                                              \
        .source = BACKUP_SOURCE_OF(cli), .restored.at_ms = backup_time(cli),                       \
        .restores_settings = arg_on(cli, "replace"), .folder_name = "past",                        \
        .is_cancelled = cancel_on_signals()                                                        \
    }

struct backup_past {
    /* The caller sets these four members and restored.at_ms, and zeroes the rest. */
    struct backup_source source;
    const char *folder_name;
    const atomic_bool *is_cancelled;
    bool restores_settings; /* see PastSecret */

    struct restored restored;
    struct scratch_folder folder;
    struct view *view;
    struct later_guards later;
    Redoubt__RestoreItems *live; /* owned: the page with the running region's groups, or NULL */
    bool reads_identities;       /* the warnings then cover the identities too */
};

MUSTCHECK enum errc backup_past_open(struct backup_past *past, struct err *err);
/* Call this even if backup_past_open has failed. It returns `code`, like backup_source_close. */
MUSTCHECK enum errc backup_past_close(struct backup_past *past, enum errc code, struct err *err);

/* Returns the time of the rebuilt state. */
int64_t backup_past_moment(const struct backup_past *past);
/* Returns true if the backups belong to another region than the node. */
bool backup_past_is_foreign(const struct backup_past *past);
/* Returns an owned list of sentences about what the rebuilt state may lack. */
json_t *backup_past_warnings(const struct backup_past *past);
/* Prints the region, the time and the warnings. */
void backup_past_print(struct cli *cli, const struct backup_past *past);

/* Reads a page of the running state (api/restore/undo/items.h). `group` may be NULL. The caller
 * owns *ret. Any previous value of *ret is released. */
MUSTCHECK enum errc live_page_read(struct server *server, const char *section, const char *group,
                                   const char *after, Redoubt__RestoreItems **ret, struct err *err);
void live_page_release(Redoubt__RestoreItems **page);
/* Sets past->live. */
MUSTCHECK enum errc backup_past_read_groups(struct backup_past *past, struct server *server,
                                            struct err *err);
/* Sets past->restored.since. */
MUSTCHECK enum errc backup_past_read_since(struct backup_past *past, struct err *err);
/* Sets past->later. Call this once before secrets are restored. */
MUSTCHECK enum errc backup_past_read_guards(struct backup_past *past, struct err *err);
/* The result points into `past`, and is valid until backup_past_close. */
struct past_source backup_past_secrets(const struct backup_past *past);

#endif

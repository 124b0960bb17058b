/* Plans the commands that restore a secret to its state in a backup. The plan uses only the
 * commands of ordinary API calls, so it works at any region level.
 *
 * The labels and the description return to their former state, and newer versions are kept. A
 * secret that exists always keeps its KMS key. Its policy, tags, replicas and rotation return only
 * with PastSecret.restores_settings. A version keeps its id, unless another value now has that id
 * or the secret's key does not guard it. A secret that already matches the backup gets no command,
 * so a restore can be repeated. */
#ifndef API_RESTORE_RESTORE_PLAN_H
#define API_RESTORE_RESTORE_PLAN_H

#include "api/access/lockout.h"
#include "api/restore/past_secrets.pb-c.h"
#include "api/restore/restore_report.h"
#include "base/errc.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "storage/view.h"

#include <stdbool.h>

/* All borrowed. */
struct restore_context {
    const struct view *view; /* the region's present state */
    struct keyring *keyring;
    const char *region;
    const struct quotas *quotas;
    const struct world *world;        /* only for an import: generates the suffixes of ARNs */
    struct peer_regions *regions;     /* the regions that can hold replicas */
    struct lockout_checker *lockouts; /* only for an import; NULL skips the lockout check */
    int64_t now_ms;
    bool is_dry_run;     /* encrypt nothing, and produce no commands */
    bool takes_namesake; /* allow writing into a different secret with the same name */
    bool forces_links;   /* let replicas overwrite secrets with the same name in their regions */
    bool is_test_double; /* an import may create names of managed secrets, such as rds!db-1 */
};

/* A version that a command writes, for the audit record. */
struct restore_version {
    size_t command; /* an index into restore_commands.items */
    char id[LIMIT_TOKEN + 1];
};

/* The commands for several secrets, in the order in which they must be proposed. */
struct restore_commands {
    struct proposal **items; /* owned, including each proposal */
    size_t n, room;
    struct restore_version *versions; /* owned */
    size_t n_versions, versions_room;
};
void restore_commands_fini(struct restore_commands *commands);

/* Appends the secret's commands, and describes the outcome in `row`. ERR_RESOURCE_NOT_FOUND means
 * that the account's default KMS key does not exist yet: the caller must discard `commands`, create
 * the key and plan again. */
MUSTCHECK enum errc restore_plan(const struct restore_context *context,
                                 const Redoubt__PastSecret *past, struct restore_commands *commands,
                                 struct restore_row *row, struct err *err);

#endif

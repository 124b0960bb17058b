/* One failover group's records while a command changes them, and its pending names. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_WORK_H
#define STATE_COMMANDS_GROUPS_GROUP_WORK_H

#include "model/levels.h"
#include "state/commands/command.h"
#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stdint.h>

struct group_work {
    struct txn *txn;
    const struct apply_context *context;
    Redoubt__Groups *groups; /* owned */
    Redoubt__Group *group;   /* one of `groups`; NULL if this region is not a member */
    Redoubt__GroupLog *log;  /* owned; present with `group` */
    char **swept_keys;       /* owned; the ids for group_key_aliases_sweep */
    size_t n_swept_keys;
};

/* The caller owns the result, which is NULL if this region has no groups. */
Redoubt__Groups *state_groups(struct txn *txn);
Redoubt__Groups *state_identity_group(struct txn *txn);
uint64_t state_group_head(struct txn *txn, uint64_t id);

struct group_work group_work_open(struct txn *txn, const struct apply_context *context,
                                  uint64_t id);
/* Opens the group of the identities, if this region is a member. */
struct group_work group_work_open_identities(struct txn *txn, const struct apply_context *context);
/* Gives a work without a group the list to which a group with `config` would belong. */
void group_work_expect(struct group_work *work, const Redoubt__GroupConfig *config);
/* Adds a group with an empty log to a work that has none. Copies `config` and `epoch`. */
void group_work_add(struct group_work *work, uint64_t id, const Redoubt__GroupConfig *config,
                    const Redoubt__GroupEpoch *epoch);
/* Writes the records. */
void group_work_save(const struct group_work *work);
/* Writes the group as one that this region has left, and removes it from the work. */
void group_work_retire(struct group_work *work);
void group_work_fini(struct group_work *work);

/* Replaces an owned epoch by a copy of `epoch`, which may be NULL. */
void group_epoch_set(Redoubt__GroupEpoch **field, const Redoubt__GroupEpoch *epoch);
/* Replaces the configuration by a copy, and adds a peer for each new member. The prefix never gets
 * longer, and `owns_keys` never ends. */
void group_config_set(struct group_work *work, const Redoubt__GroupConfig *config);
/* The group of the identities has no secrets, and is never scanned. */
void group_scan_begin(struct group_work *work, Redoubt__GroupScan scan);

/* Returns true if the log has the fields of LEVEL_OF_MAJORITIES, and they may be written. */
static inline bool group_log_has_majorities(const Redoubt__GroupLog *log) {
    return log->has_is_recovering;
}

/* Returns true if the rules of LEVEL_OF_TRUSTED_RESTARTS apply, whatever the group's options are.
 */
static inline bool group_log_has_level_12(const Redoubt__GroupLog *log) {
    return log->has_is_unchecked;
}

static inline bool group_is_surveying(const Redoubt__GroupLog *log) {
    return log->has_scan && log->scan == REDOUBT__GROUP_SCAN__GROUP_SCAN_SURVEY;
}

static inline bool work_is_of_identities(const struct group_work *work) {
    return work->log->identities != NULL;
}

static inline bool group_trusts_restarts(const struct group_work *work) {
    return work->group->config->trusts_restarts &&
           work->context->level >= LEVEL_OF_TRUSTED_RESTARTS;
}

/* The caller owns the result, which is NULL if the name is not pending. */
Redoubt__GroupPending *group_pending_get(const struct group_work *work, const char *name);
/* Makes `name` pending, or changes its record. `failure` is a Verdict or 0. The name then waits for
 * an item whose stamp is at least `stamp`. */
void group_pending_put(struct group_work *work, const char *name, uint32_t failure, uint64_t stamp,
                       bool is_suspect);
/* Makes `name` pending and suspect. Copies `ballot`, which may be NULL. */
void group_pending_suspect(struct group_work *work, const char *name,
                           const Redoubt__GroupBallot *ballot);
void group_pending_end(struct group_work *work, const Redoubt__GroupPending *pending);

#endif

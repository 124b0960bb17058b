/* Decides what a failover group gains in a create or an update: a wider prefix, the account's new
 * KMS keys, existing keys, or fixed regions. */
#ifndef API_ADMIN_GROUPS_GROUP_SCOPE_H
#define API_ADMIN_GROUPS_GROUP_SCOPE_H

#include "api/admin/groups/group_checks.h"

/* `add_keys` lists ids, aliases or ARNs, separated by commas, or is "*" in a forecast. The server
 * sets `writer` to the packed description of a signed caller, with which the primary checks the
 * keys' policies. */
#define GROUP_KEYS_IN(X)                                                                           \
    X(BOOL, takes_keys, "takes_keys", F_KEEPS_FALSE, 0, SHAPE_NO_MAX, NULL)                        \
    IN_TEXT(X, add_keys, F_NONE, LIMIT_GROUP_NEW_KEYS *LIMIT_ALIAS)                                \
    OP_PLAIN(X, BOOL, fixed_regions, "fixed_regions")                                              \
    X(BOOL, gathers, "gathers", F_KEEPS_FALSE, 0, SHAPE_NO_MAX, NULL)                              \
    IN_TEXT(X, writer, F_LOCAL | F_UNTOLD, LIMIT_IDENTITY_DOCUMENT)

/* Refuses a signed caller who lacks kms:ReplicateKey on one of `add_keys` for one of the members.
 * Those are the members of `group`, or the comma-separated `regions` of a new group of `account`.
 * The keys of a group that gathers are left to group_scope_check_keys. Call this function from an
 * operation's `check`. */
MUSTCHECK enum errc group_scope_authorize(struct task *task, const char *add_keys,
                                          const char *group, const char *account,
                                          const char *regions, bool gathers);
/* Lists and checks checks->add_keys for checks->writer. This region must be the primary. */
MUSTCHECK enum errc group_scope_check_keys(struct task *task, struct group_checks *checks);

/* Sets the fixed regions and the gathering in checks->config. `checks` must name the primary. */
MUSTCHECK enum errc group_scope_set_regions(struct task *task, struct group_checks *checks,
                                            bool fixes_regions, struct opt_bool gathers);

/* Sets the options for keys in checks->config, and lists the joining keys in `checks`, which must
 * name the primary. */
MUSTCHECK enum errc group_scope_set_keys(struct task *task, struct group_checks *checks,
                                         struct opt_bool takes_keys, const char *add_keys);
/* Gives checks->config a prefix with which the present one begins. */
MUSTCHECK enum errc group_scope_widen(struct task *task, struct group_checks *checks,
                                      const char *prefix);
/* Makes the update put the versions of the group's secrets under their former keys in every member.
 * A group from below LEVEL_OF_FORMER_KEYS has stored them under the secrets' present keys. */
MUSTCHECK enum errc group_scope_restore_keys(struct task *task, struct group_checks *checks);

#endif

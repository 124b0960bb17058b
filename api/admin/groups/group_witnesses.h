/* The parts of the operations on failover groups that concern witnesses (docs/witness.md). */
#ifndef API_ADMIN_GROUPS_GROUP_WITNESSES_H
#define API_ADMIN_GROUPS_GROUP_WITNESSES_H

#include "api/admin/groups/group_survey.h"

#define GROUP_WITNESSES_OUT(X) OUT_MEMBER(X, STRS, witnesses)
/* Returns the names of the group's witnesses. The list lives as long as the request. */
struct str_list group_witnesses_of(struct task *task, const Redoubt__GroupConfig *config);

/* Both functions give `config` a new list of witnesses, because it may borrow its present one. */
MUSTCHECK enum errc group_witness_add(struct task *task, Redoubt__GroupConfig *config,
                                      const char *region);
MUSTCHECK enum errc group_witness_remove(struct task *task, Redoubt__GroupConfig *config,
                                         const char *region);

/* Returns why this region cannot be a full member beside the witness `region`, or NULL. */
const char *group_witness_obstacle(struct task *task, const char *region);
const char *group_witness_level_obstacle(struct task *task, const char *region);
/* Returns true if the group's witness is registered in this region, but the encryption key for
 * witnesses has not arrived from the home of the identities yet. */
bool group_witness_key_is_awaited(struct task *task, const Redoubt__GroupConfig *config);

/* Lists the regions that have answered this witness's latest probe, separated by commas. */
const char *group_witness_reaches(struct task *task);

/* Verifies the state that a witness has reported, and replaces its configuration by the decrypted
 * one. Returns false if the verification fails. */
MUSTCHECK bool group_witness_state_open(struct task *task, struct member_state *state);

#endif

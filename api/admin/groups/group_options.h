/* Reads, checks and describes the options of a failover group: how many members acknowledge a
 * write, automatic failover, the order of preference, and the default consistency of reads. */
#ifndef API_ADMIN_GROUPS_GROUP_OPTIONS_H
#define API_ADMIN_GROUPS_GROUP_OPTIONS_H

#include "api/admin/admin.h"
#include "storage/groups/groups.h"

enum { GROUP_REGIONS_TEXT = LIMIT_GROUP_MEMBERS * (LIMIT_REGION_NAME + 1) };

/* `acks` is "1" or "majority", and `reads` is "local" or "linearizable". `preferred` is "A,B", or
 * "none" to empty the list. An option that is missing keeps its value. */
#define GROUP_OPTIONS_IN(X)                                                                        \
    IN_TEXT(X, acks, F_NONE, 16)                                                                   \
    X(BOOL, automatic, "automatic", F_KEEPS_FALSE, 0, SHAPE_NO_MAX, NULL)                          \
    IN_TEXT(X, preferred, F_NONE, GROUP_REGIONS_TEXT) IN_TEXT(X, reads, F_NONE, 16)
DECLARE_SHAPE_STRUCT(group_options_in, GROUP_OPTIONS_IN)

#define GROUP_OPTIONS_OUT(X)                                                                       \
    OUT_MEMBER(X, STR, acks)                                                                       \
    OUT_MEMBER(X, BOOL, automatic)                                                                 \
    OUT_MEMBER(X, STRS, preferred)                                                                 \
    OUT_MEMBER(X, STR, reads)                                                                      \
    OUT_MEMBER(X, BOOL, takes_keys)                                                                \
    OUT_MEMBER(X, BOOL, owns_keys) OUT_MEMBER(X, BOOL, fixed_regions) OUT_MEMBER(X, BOOL, gathers)
/* Initializes the members of GROUP_OPTIONS_OUT in a reply. The reply borrows from `config`. */
#define GROUP_OPTIONS_OF(config)                                                                   \
    .acks = (config)->acks_majority ? "majority" : "1",                                            \
    .automatic = op_bool((config)->is_automatic),                                                  \
    .preferred = {.present = true,                                                                 \
                  .items = (const char **)(uintptr_t)(config)->preferred,                          \
                  .n = (config)->n_preferred},                                                     \
    .reads = (config)->reads_linearizable ? "linearizable" : "local",                              \
    .takes_keys = op_bool((config)->takes_keys), .owns_keys = op_bool((config)->owns_keys),        \
    .fixed_regions = op_bool((config)->fixed_home != NULL), .gathers = op_bool((config)->gathers)

/* Returns true if the request sets --acks, --automatic, --prefer or --reads. */
bool group_options_are_given(const struct group_options_in *in);
/* Returns true if every member of the group has to be at LEVEL_OF_MAJORITIES. */
bool group_options_are_used(const Redoubt__GroupConfig *config);

/* Sets the options of `config`, which has its final members, and refuses options that do not fit
 * together. Regions that are no longer members leave the order of preference. An `acks` of "1"
 * also turns off the options that need a majority. New memory comes from `arena`. */
MUSTCHECK enum errc group_options_apply(const struct group_options_in *in, struct arena *arena,
                                        Redoubt__GroupConfig *config, struct err *err);

/* Returns true if a request to create the group `wanted` only repeats the request that has created
 * `stored`. Fields that the server fills in, such as the version, are ignored. */
bool group_options_repeat(struct arena *arena, Redoubt__GroupConfig wanted,
                          const Redoubt__GroupConfig *stored);

#endif

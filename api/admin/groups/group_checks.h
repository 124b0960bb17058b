/* Finds the obstacles to a new failover group, or to a group's new member, prefix or KMS keys.
 *
 * The primary is checked first. It lists the KMS keys and rotation functions that its secrets use.
 * The other members then check in parallel that they have these, and that no name clashes. */
#ifndef API_ADMIN_GROUPS_GROUP_CHECKS_H
#define API_ADMIN_GROUPS_GROUP_CHECKS_H

#include "api/admin/groups/group_survey.h"

#define GROUP_OBSTACLE(X) OUT_MEMBER(X, STR, region) OUT_MEMBER(X, STR, reason)
DECLARE_SHAPE_STRUCT(group_obstacle, GROUP_OBSTACLE)
extern const struct shape group_obstacle_shape;

struct member_check;

/* This struct must be task->work. */
struct group_checks {
    struct group_survey survey;

    /* The caller sets these members. */
    uint64_t id; /* 0 for a new group */
    Redoubt__GroupConfig *config;
    const char *primary;
    const char *newcomer; /* the full member that is added; NULL if every member is checked */
    bool adopts;          /* the group gets keys or a wider prefix, so every member is checked */
    bool restores_keys;   /* the update has --former-keys, and runs in the primary */
    /* The group stands for the result of `redoubt protect`, which replaces the account's groups. */
    bool is_forecast;
    const char *add_keys, *writer; /* the request's members of these names */
    char
        *new_keys[LIMIT_GROUP_NEW_KEYS]; /* the ids of the primary's KMS keys that join the group */
    size_t n_new_keys;

    int64_t lowest_level;        /* the lowest level among the checked members */
    const char *low_region;      /* a member whose level is an obstacle, or NULL */
    struct shape_list obstacles; /* Each member contributes only its first obstacles. */
    int64_t n_obstacles;
    int64_t n_secrets; /* under the prefix, in the primary */
    bool is_partial;   /* the secrets use more keys or functions than were checked */
    bool exists;       /* the primary has exactly this group already, and `id` is now its id */

    const Redoubt__GroupConfig *needs;
    bool needs_former_keys; /* see struct group_needs */
    struct member_check *here;
    task_fn *then;
};

MUSTCHECK enum errc group_checks_run(struct task *task, task_fn *then);

/* Returns true if a forecast assumes that all keys of the primary join the group. */
static inline bool group_checks_all_keys(const struct group_checks *checks) {
    return checks->is_forecast && strcmp(checks->add_keys, "*") == 0;
}

/* Returns the obstacle that a region is below the level of the group's options. The text lives as
 * long as the request. */
const char *group_level_obstacle(struct task *task, const char *region);
/* Gives the task's error the advice that such an obstacle has as text, unless `region` is NULL.
 * Returns the error's code. */
enum errc group_advise_level(struct task *task, const char *region);

#endif

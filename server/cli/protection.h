/* The parts of `redoubt protect`: what it finds, what it plans, and what it checks beforehand. */
#ifndef SERVER_CLI_PROTECTION_H
#define SERVER_CLI_PROTECTION_H

#include "server/cli/group_plan.h"

/* All JSON values are owned. */
struct protection {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_GROUP_NAME + 1];
    json_t *groups; /* the groups of all accounts, by their names */
    json_t *wanted; /* the description of the account's group */
    /* These arrays name the regions that have keys or secrets which the group lacks. */
    json_t *keyed, *stocked;
    json_t *clashes; /* a sentence for each name that two secrets have */
    bool is_fixed;   /* the group has fixed regions, or every member has the level for them */

    json_t *plan;
    char primary[LIMIT_REGION_NAME + 1]; /* after the steps that the plan has so far */
    size_t n_gathering;                  /* the steps up to this one bring secrets and keys in */

    json_t *obstacles;                      /* sentences */
    char low_region[LIMIT_REGION_NAME + 1]; /* a member whose level is an obstacle, or "" */
    json_t *gains; /* the rows of ListAccessGains, one for each caller and action, in order */
};

void protection_fini(struct protection *self);
/* Returns the description of the group that stays, or NULL if the account has none yet. */
json_t *protection_group(const struct protection *self);
/* Returns true for a group of the account that the plan deletes. */
bool protection_replaces(const struct protection *self, const char *name, const json_t *group);

/* Chooses the group and its members, and lists what each member has. */
MUSTCHECK enum errc protection_survey(struct cli *cli, struct protection *self, struct err *err);
/* Lists the members' secrets and keys again. */
MUSTCHECK enum errc protection_list(struct cli *cli, struct protection *self, struct err *err);

/* Replaces the plan. `here` is the region in which the command runs. */
void protection_plan(struct protection *self, const char *here);
/* Replaces the plan by the steps that follow `n_gathering`. If the members have gained secrets or
 * keys in the meantime, further steps bring those in first. */
void protection_plan_rest(struct protection *self, const char *here);
/* Returns true if the plan adds or removes a member, or changes an option. */
bool protection_changes_members(const struct protection *self);

/* Asks every member for the obstacles that any step of the plan would meet. */
MUSTCHECK enum errc protection_find_obstacles(struct cli *cli, struct protection *self,
                                              struct err *err);
MUSTCHECK enum errc protection_find_gains(struct cli *cli, struct protection *self,
                                          struct err *err);

#endif

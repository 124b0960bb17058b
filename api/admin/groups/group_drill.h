/* The parts of the drill, which finds out whether each member of a failover group could take over.
 * Each member checks itself, on its leader. The drill changes nothing. */
#ifndef API_ADMIN_GROUPS_GROUP_DRILL_H
#define API_ADMIN_GROUPS_GROUP_DRILL_H

#include "api/admin/groups/group_survey.h"

/* The outcomes of a check, from the best to the worst. */
enum drill_outcome { DRILL_OK, DRILL_UNKNOWN, DRILL_FAILED };

#define DRILL_CHECK(X)                                                                             \
    OUT_MEMBER(X, STR, check) OUT_MEMBER(X, STR, outcome) OUT_MEMBER(X, STR, detail)
DECLARE_SHAPE_STRUCT(drill_check, DRILL_CHECK)

enum {
    DRILL_PROBLEMS_MAX = 10, /* listed for one check of one member; the rest are only counted */
    DRILL_ROWS_MAX = 64,     /* for one member */
};

/* This struct must be the first member of task->work. */
struct drill {
    struct group_survey survey;
    struct shape_list checks; /* this region's results, each a struct drill_check */
    struct drill_lag *lag;
    struct drill_scan *scan;
};

/* Appends a result to a list that has room for DRILL_ROWS_MAX. `detail` must not quote a value. */
void drill_add(struct shape_list *checks, const char *check, enum drill_outcome outcome,
               const char *detail);
#define DRILL_ADD(task, check, outcome, ...)                                                       \
    drill_add(&((struct drill *)(task)->work)->checks, check, outcome,                             \
              arena_printf((task)->arena, __VA_ARGS__))

/* Checks this region's copy of the group, its level and its identities. The survey has found the
 * group in this region. */
MUSTCHECK enum errc drill_check_state(struct task *task, task_fn *then);
/* Checks the KMS keys, rotation functions and databases that the group's secrets need here. */
MUSTCHECK enum errc drill_check_secrets(struct task *task, task_fn *then);

#endif

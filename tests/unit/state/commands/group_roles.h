/* Gives the machine of commands.h a failover group and changes its role, for tests of the
 * background workers. The group has the secrets whose names begin with "g". */
#ifndef TESTS_UNIT_STATE_COMMANDS_GROUP_ROLES_H
#define TESTS_UNIT_STATE_COMMANDS_GROUP_ROLES_H

#include "tests/unit/state/commands/commands.h"

#include "storage/groups/groups.h"

/* The machine's region is the only member. */
static inline void machine_create_group(struct machine *m) {
    char name[] = "g", account[] = ACCOUNT;
    Redoubt__GroupMember member = REDOUBT__GROUP_MEMBER__INIT, *members[] = {&member};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    member.region = m->region;
    config.name = config.prefix = name;
    config.account = account;
    config.members = members;
    config.n_members = 1;
    order.config = &config;
    FIELD_SET(&order, kind, REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE);
    FIELD_SET(&order, id, 1);
    FIELD_SET(&order, now_ms, m->now_ms);
    expect_ok(machine_apply(m, COMMAND_GROUP_ORDER, &order.base));
}

/* Rewrites the group's record, so that the next epoch is promised to `candidate`. The machine's
 * region then waits if it is the candidate, and otherwise follows. NULL makes it the primary. */
static inline void machine_promise(struct machine *m, const char *candidate) {
    m->index++;
    for (int i = 0; i < KIT_TWINS; i++) {
        Redoubt__Groups *groups = NULL;
        assert_int_equal(view_groups(txn_view(m->txns[i]), &groups), OK);
        Redoubt__Group *group = groups->items[0];
        Redoubt__GroupEpoch promised = *group->epoch, *owned = group->promised;
        promised.number += candidate != NULL ? 1 : 0;
        promised.region = candidate != NULL ? (char *)(uintptr_t)candidate : m->region;
        group->promised = &promised;
        txn_put_groups(m->txns[i], groups);
        txn_commit(m->txns[i], m->index);
        group->promised = owned;
        groups_release(&groups);
    }
}

#endif

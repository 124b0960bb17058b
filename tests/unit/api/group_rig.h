/* Adds a failover group to the rig of pipeline_rig.h. This region is us-east-1, and the group has
 * the whole account. For one program only: it defines data. */
#ifndef TESTS_UNIT_API_GROUP_RIG_H
#define TESTS_UNIT_API_GROUP_RIG_H

#include "tests/unit/api/pipeline_rig.h"

#define HERE         "us-east-1"
#define THERE        "eu-west-1"
#define BODY         "{\"SecretId\":\"db\"}"
#define ANSWER(line) "HTTP/1.1 200 OK\r\n" line "Content-Length: 2\r\n\r\n{}"
#define STAMPED      ANSWER("x-redoubt-group-stamp: 0000000000000007\r\n")
#define RETRY        "HTTP/1.1 503 Service Unavailable\r\nx-redoubt-group-stamp: retry\r\n\r\n"

enum { LONGER_THAN_ANY_WAIT_MS = 9000 };

static Redoubt__Group group;
static Redoubt__GroupConfig config;
static Redoubt__GroupEpoch epoch;
static Redoubt__GroupLog group_log;
static Redoubt__GroupPending pending;

static inline int following(void **state) {
    static Redoubt__GroupMember members[2] = {REDOUBT__GROUP_MEMBER__INIT,
                                              REDOUBT__GROUP_MEMBER__INIT};
    static Redoubt__GroupMember *member_list[] = {&members[0], &members[1]};
    static Redoubt__Groups groups = REDOUBT__GROUPS__INIT;
    static Redoubt__Group *items[] = {&group};

    members[0].region = op_lend(HERE);
    members[1].region = op_lend(THERE);
    redoubt__group_config__init(&config);
    config.name = op_lend("apps");
    config.account = op_lend(root.account);
    config.prefix = op_lend("");
    config.members = member_list;
    config.n_members = ARRAY_LEN(member_list);
    redoubt__group_epoch__init(&epoch);
    epoch.region = op_lend(THERE);
    redoubt__group__init(&group);
    group.config = &config;
    group.epoch = group.promised = &epoch;
    group.has_copy = true;
    groups.region = op_lend(HERE);
    groups.items = items;
    groups.n_items = 1;
    redoubt__group_log__init(&group_log);
    redoubt__group_pending__init(&pending);
    fake_groups.groups = &groups;
    fake_groups.log = &group_log;
    fake_groups.pending = NULL;
    return setup(state);
}

#endif

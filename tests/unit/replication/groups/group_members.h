/* Lets a test carry the messages between the members of the failover group ID. */
#ifndef TESTS_UNIT_REPLICATION_GROUPS_GROUP_MEMBERS_H
#define TESTS_UNIT_REPLICATION_GROUPS_GROUP_MEMBERS_H

#include "tests/unit/replication/lives.h"

#include "replication/groups/group_page.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_work.h"
#include "storage/overwritten.h"

enum { ID = 7 };

/* The regions' clock moves only when a test moves it, so that no wait ends under load. */
static int64_t clock_ms;

static inline struct group_work state_of(struct region *r) {
    return group_work_open(r->m.txns[0], NULL, ID);
}

/* Returns the receiver's report, which the caller owns. */
static inline Redoubt__WireVerdicts *send_message(struct region *from, struct region *to,
                                                  bool has_page) {
    AUTO(group_work_fini) struct group_work state = state_of(from);
    const struct group_message message = {.view = machine_view(&from->m),
                                          .keyring = from->keyring,
                                          .region = from->m.region,
                                          .group = state.group,
                                          .log = state.log,
                                          .to = group_peer(state.log, to->m.region),
                                          .head = state_group_head(from->m.txns[0], ID),
                                          .after = group_peer(state.log, to->m.region)->cursor,
                                          .now_ms = from->m.now_ms,
                                          .has_page = has_page,
                                          .sends_pending =
                                              group_is_led_by(state.group, from->m.region)};
    Redoubt__WireVerdicts *verdicts;
    struct buf body, answer;
    struct group_sent sent = {.body = &body};

    buf_init(&body, LIMIT_PEER_BODY);
    buf_init(&answer, LIMIT_PEER_BODY);
    assert_int_equal(group_message_write(&message, &(struct group_sources){.n = 0}, &sent), OK);
    assert_int_equal(region_receive(to, from->m.region, body.data, body.len, &answer), OK);
    verdicts = redoubt__wire_verdicts__unpack(NULL, answer.len, answer.data);
    assert_non_null(verdicts);
    buf_fini(&body);
    buf_fini(&answer);
    return verdicts;
}

static inline void talk(struct region *from, struct region *to, bool has_page) {
    Redoubt__WireVerdicts *verdicts = send_message(from, to, has_page);
    Redoubt__GroupAnswered answered = REDOUBT__GROUP_ANSWERED__INIT;

    answered.region = to->m.region;
    answered.report = verdicts->group;
    FIELD_SET(&answered, now_ms, clock_ms);
    expect_ok(machine_apply(&from->m, COMMAND_GROUP_ANSWERED, &answered.base));
    redoubt__wire_verdicts__free_unpacked(verdicts, NULL);
}

static inline void give_order(struct region *r, Redoubt__GroupOrderKind kind,
                              Redoubt__GroupOrder order) {
    FIELD_SET(&order, kind, kind);
    FIELD_SET(&order, id, ID);
    FIELD_SET(&order, now_ms, r->m.now_ms);
    expect_ok(machine_apply(&r->m, COMMAND_GROUP_ORDER, &order.base));
}

/* `skipped` may be NULL. */
static inline void fail_over(struct region *r, char *skipped) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    order.skipped = &skipped;
    order.n_skipped = skipped != NULL ? 1 : 0;
    give_order(r, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, order);
}

/* Returns -1 if the region does not have the secret. */
static inline int count_versions(struct region *r, const char *name) {
    Redoubt__Secret *secret = machine_secret(&r->m, name);
    const int n = secret != NULL ? (int)secret->n_versions : -1;

    redoubt__secret__free_unpacked(secret, NULL);
    return n;
}

static inline uint64_t count_conflicts(struct region *r) {
    uint64_t n = 0;

    assert_int_equal(view_overwritten_count(machine_view(&r->m), ACCOUNT, &n), OK);
    return n;
}

static inline bool leads(struct region *r) {
    AUTO(group_work_fini) struct group_work state = state_of(r);

    return group_role(state.group, r->m.region, NULL) == GROUP_PRIMARY;
}

static inline int64_t test_wall_ms(void *arg) {
    (void)arg;
    return clock_ms;
}

#endif

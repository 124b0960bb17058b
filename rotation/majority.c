#include "rotation/majority.h"

#include "cluster/raft/decide.h"

#include <poll.h>

enum { POLL_MS = 5 };

/* A failed read counts as waiting. */
static enum group_ack check_ticket(struct engine *engine, const Redoubt__GroupTicket *ticket) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    struct view *view = view_new(engine);
    const bool is_read = view != NULL && view_groups(view, &groups) == OK &&
                         view_group_log(view, ticket->id, &log) == OK;

    view_free(view);
    return is_read ? group_ticket_check(groups_find_id(groups, ticket->id), log, ticket, NULL)
                   : GROUP_ACK_WAITING;
}

bool rotation_majority_await(const struct rotation_majority *majority,
                             const Redoubt__GroupTicket *ticket, unsigned wait_ms) {
    const uint64_t until_ms = world_mono_ms(majority->world) + wait_ms;
    enum group_ack ack = check_ticket(majority->engine, ticket);

    while (ack == GROUP_ACK_WAITING && world_mono_ms(majority->world) < until_ms &&
           !atomic_load(majority->is_cancelled)) {
        (void)poll(NULL, 0, POLL_MS);
        ack = check_ticket(majority->engine, ticket);
    }
    return ack == GROUP_ACK_STORED;
}

bool rotation_majority_confirm(const struct rotation_majority *majority,
                               const Redoubt__Group *group, const char *name, int64_t now_ms,
                               unsigned wait_ms) {
    Redoubt__GroupBarrier barrier = REDOUBT__GROUP_BARRIER__INIT;
    char *names[] = {(char *)(uintptr_t)name};

    FIELD_SET(&barrier, id, group->id);
    FIELD_SET(&barrier, now_ms, now_ms);
    barrier.epoch = group->epoch;
    barrier.names = names;
    barrier.n_names = ARRAY_LEN(names);

    struct proposal *proposal = proposal_new(COMMAND_GROUP_BARRIER, &barrier.base);
    const bool is_confirmed =
        proposal != NULL && node_decide(majority->node, proposal) == OK &&
        proposal->result->code == OK && proposal->result->group_ticket != NULL &&
        rotation_majority_await(majority, proposal->result->group_ticket, wait_ms);

    proposal_free(proposal);
    return is_confirmed;
}

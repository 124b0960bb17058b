#include "api/routing/request_majority.h"

#include "api/group_monitor.h"
#include "api/routing/request_groups.h"
#include "base/mark.h"
#include "base/metrics.h"
#include "base/shell.h"
#include "state/commands/link_message.h"
#include "storage/groups/group_vouch.h"

#include <string.h>

enum {
    /* The wait allows for an election in a member, or for a lost page that the next heartbeat sends
     * again. With the commit before it, the wait fits into LIMIT_REQUEST_MS, from which forwarding
     * nodes and members derive their timeouts. */
    MAJORITY_WAIT_MS = LIMIT_ELECTION_WAIT_MS + 1000,
};

/* The secrets of one group that share a ticket. */
struct dependency {
    struct majority_item item;     /* must be the first member; its ticket is NULL at first */
    Redoubt__GroupBarrier barrier; /* also names the group and the secrets of a change */
    char *names[LIMIT_GROUP_BARRIER_NAMES];
    struct proposal *proposal; /* the barrier's proposal, which the arena frees */
    bool is_change;            /* the ticket belongs to a command of the request */
};

struct dependencies {
    struct majority_wait wait;
    enum errc outcome; /* the answer that waits */
    uint64_t began_us;
};

static struct dependency *dependency_of(struct majority_item *item) {
    return (struct dependency *)item;
}

static struct majority_item *first_item(const struct request *request) {
    return request->dependencies != NULL ? request->dependencies->wait.items : NULL;
}

/* --- collecting the dependencies --- */

static Redoubt__GroupEpoch *copy_epoch(struct arena *arena, const Redoubt__GroupEpoch *epoch) {
    Redoubt__GroupEpoch *copy = arena_alloc(arena, sizeof(*copy));

    if (copy != NULL) {
        *copy = *epoch;
        copy->base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(epoch->base.descriptor);
        copy->region = arena_strdup(arena, epoch->region);
    }
    return copy;
}

static struct dependency *add_dependency(struct request *request, uint64_t id) {
    struct dependency *dependency = arena_alloc(&request->arena, sizeof(*dependency));

    if (request->dependencies == NULL && dependency != NULL) {
        request->dependencies = arena_alloc(&request->arena, sizeof(*request->dependencies));
    }
    if (request->dependencies == NULL || dependency == NULL) {
        return NULL;
    }
    redoubt__group_barrier__init(&dependency->barrier);
    FIELD_SET(&dependency->barrier, id, id);
    dependency->barrier.names = dependency->names;
    dependency->item.next = request->dependencies->wait.items;
    request->dependencies->wait.items = &dependency->item;
    return dependency;
}

static bool has_name(const struct dependency *dependency, const char *name) {
    for (size_t i = 0; name != NULL && i < dependency->barrier.n_names; i++) {
        if (strcmp(dependency->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* The secrets of a task do not share a ticket, so that the task can report each by itself. */
static struct dependency *find_dependency(const struct request *request, uint64_t id,
                                          const char *name) {
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        struct dependency *dependency = dependency_of(item);

        if (dependency->barrier.id == id &&
            (has_name(dependency, name) ||
             (request->task == NULL && dependency->barrier.n_names < LIMIT_GROUP_BARRIER_NAMES))) {
            return dependency;
        }
    }
    return NULL;
}

static void add_name(struct request *request, struct dependency *dependency, const char *name) {
    if (name != NULL && !has_name(dependency, name)) {
        char *copy = arena_strdup(&request->arena, name);

        dependency->names[dependency->barrier.n_names] = copy;
        dependency->barrier.n_names += copy != NULL ? 1 : 0;
    }
}

enum errc request_depend_on(struct request *request, const Redoubt__Group *group,
                            const char *name) {
    if (!group->config->acks_majority) {
        return OK;
    }
    struct dependency *dependency = find_dependency(request, group->id, name);

    if (dependency == NULL) {
        dependency = add_dependency(request, group->id);
        if (dependency == NULL) {
            return ERR_NO_MEMORY;
        }
        dependency->barrier.epoch = copy_epoch(&request->arena, group->epoch);
    }
    add_name(request, dependency, name);
    return request->arena.failed ? ERR_NO_MEMORY : OK;
}

/* A task frees each command's result when it proposes the next command. */
static Redoubt__GroupTicket *copy_ticket(struct arena *arena, const Redoubt__GroupTicket *ticket) {
    Redoubt__GroupTicket *copy = arena_alloc(arena, sizeof(*copy));
    uint64_t *names = arena_alloc(arena, (ticket->n_names + 1) * sizeof(*names));

    if (copy == NULL || names == NULL) {
        return NULL;
    }
    *copy = *ticket;
    copy->epoch = copy_epoch(arena, ticket->epoch);
    copy->names = names;
    for (size_t i = 0; i < ticket->n_names; i++) {
        names[i] = ticket->names[i];
    }
    return copy;
}

/* Returns the dependency on the ticket's secret. The ticket makes its barrier unnecessary. Only a
 * task can depend on other secrets than the one that it changes. */
static struct dependency *find_covered(const struct request *request,
                                       const Redoubt__GroupTicket *ticket) {
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        struct dependency *dependency = dependency_of(item);

        if (dependency->barrier.id == ticket->id && dependency->barrier.n_names == 1 &&
            (request->task == NULL ||
             (ticket->n_names == 1 && ticket->names[0] == group_name_hash(dependency->names[0])))) {
            return dependency;
        }
    }
    return NULL;
}

enum errc request_depend_on_result(struct request *request, const Redoubt__Result *result) {
    const Redoubt__GroupTicket *ticket = result->group_ticket;

    if (ticket == NULL) {
        return OK;
    }
    struct dependency *dependency = find_covered(request, ticket);

    if (dependency == NULL) {
        dependency = add_dependency(request, ticket->id);
        if (dependency == NULL) {
            return ERR_NO_MEMORY;
        }
        add_name(request, dependency, result->name);
    }
    dependency->is_change = true;
    dependency->item.ticket = copy_ticket(&request->arena, ticket);
    return request->arena.failed ? ERR_NO_MEMORY : OK;
}

bool request_is_unacknowledged(const struct request *request) {
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        if (dependency_of(item)->is_change) {
            return true;
        }
    }
    return false;
}

/* --- errors --- */

/* Writes why `region` cannot store one of the dependency's secrets, if the region has said so. */
static void find_cause(const struct dependency *dependency, const Redoubt__GroupLog *log,
                       const char *region, char out[LINK_MESSAGE + 1]) {
    const Redoubt__GroupPeer *peer = group_peer(log, region);
    Redoubt__Link link = REDOUBT__LINK__INIT;

    for (size_t i = 0; peer != NULL && i < peer->n_names; i++) {
        if (peer->names[i]->failure != 0 && has_name(dependency, peer->names[i]->name)) {
            link.region = peer->region;
            link.kms_key_id = op_lend("of the secret"); /* a pending name does not record its key */
            link.failure = peer->names[i]->failure;
            group_failure_message(peer->names[i]->name, &link, out);
        }
    }
}

/* Returns a sentence, in the arena, that names a member that cannot store the secret. */
static const char *describe_unstorable(struct request *request, const struct dependency *dependency,
                                       const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    const char *region = "A member";
    char cause[LINK_MESSAGE + 1] = "It has not reported why.";

    if (group_ticket_check(group, log, dependency->item.ticket, &region) == GROUP_ACK_UNSTORABLE) {
        find_cause(dependency, log, region, cause);
    }
    return arena_printf(&request->arena, "%s cannot store the secret. %s", region, cause);
}

static enum errc explain_change(struct request *request, const struct dependency *dependency,
                                const char *group, const char *cause, struct err *err) {
    const char *here = request->service->region;
    const char *retry = request->task != NULL ? "run the command again"
                                              : "try again with the same ClientRequestToken";

    if (cause != NULL) {
        return err_set(err, ERR_OUTCOME_UNKNOWN,
                       "The primary %s has the change, but no majority of failover group %s has "
                       "it, so a failover can lose it. %s Correct that, and %s.",
                       here, group, cause, retry);
    }
    if (dependency->item.ack == GROUP_ACK_UNKNOWN) {
        return err_set(err, ERR_OUTCOME_UNKNOWN,
                       "The outcome of the request is not known: %s has applied the change, but "
                       "the primary or the settings of failover group %s changed before a majority "
                       "of the members confirmed it. To be sure of the change, %s.",
                       here, group, retry);
    }
    return err_set(err, ERR_OUTCOME_UNKNOWN,
                   "The outcome of the request is not known: %s has applied the change, but no "
                   "majority of failover group %s has confirmed it in time. Check the members with "
                   "`redoubt failover-group show %s`, and %s.",
                   here, group, SHELL(group), retry);
}

static enum errc explain_read(struct request *request, const char *group, const char *cause,
                              struct err *err) {
    const char *here = request->service->region;
    const char *other_way = request->op->class == OP_READ && request->task == NULL
                                ? " To accept a read that may lag, send the header "
                                  "x-redoubt-consistency: local."
                                : "";

    if (cause != NULL) {
        return err_set(err, ERR_UNAVAILABLE,
                       "The answer depends on a change that the primary %s has, but no majority of "
                       "failover group %s has. %s Correct that, and try again.%s",
                       here, group, cause, other_way);
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "%s cannot confirm that its state is current, because no majority of failover "
                   "group %s has answered it as the primary. Try again, or call another member "
                   "region.%s",
                   here, group, other_way);
}

static enum errc explain(struct request *request, const struct dependency *dependency,
                         bool has_changed, struct err *err) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    const uint64_t id = dependency->barrier.id;
    struct view *view = view_new(request->service->engine);
    const bool is_read = view != NULL && view_all_groups(view, &groups) == OK &&
                         view_group_log(view, id, &log) == OK;
    const Redoubt__Group *group = is_read ? groups_find_id(groups, id) : NULL;

    view_free(view);
    if (group == NULL) {
        return err_default(err, has_changed ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE);
    }
    if (config_is_of_identities(group->config)) {
        return err_set(err, has_changed ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE,
                       "%sNo majority of the regions has answered %s as the home of the "
                       "identities. Check them with `redoubt status`, and try again.",
                       has_changed ? "The outcome of the request is not known. " : "",
                       request->service->region);
    }
    const char *cause = dependency->item.ack == GROUP_ACK_UNSTORABLE
                            ? describe_unstorable(request, dependency, group, log)
                            : NULL;
    return has_changed ? explain_change(request, dependency, group->config->name, cause, err)
                       : explain_read(request, group->config->name, cause, err);
}

static enum step_result fail_unconfirmed(struct request *request,
                                         const struct dependency *dependency) {
    metric_add(METRIC_GROUP_UNCONFIRMED, 1);
    /* A task may have changed another secret than the one that is not confirmed. */
    return request_fail(
        request, explain(request, dependency, request_is_unacknowledged(request), &request->err));
}

/* Returns a dependency that is not confirmed, or NULL. A change comes before a read. */
static struct dependency *find_unconfirmed(const struct request *request, bool with_unstorable) {
    struct dependency *found = NULL;

    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        if (item->ack != GROUP_ACK_STORED &&
            (with_unstorable || item->ack != GROUP_ACK_UNSTORABLE) &&
            (found == NULL || dependency_of(item)->is_change)) {
            found = dependency_of(item);
        }
    }
    return found;
}

enum step_result request_majority_overdue(struct request *request) {
    const struct dependency *dependency = find_unconfirmed(request, true);

    CHECK(dependency != NULL);
    return fail_unconfirmed(request, dependency);
}

/* A request that has changed nothing can run again, wherever the primary and its leader are now. */
static bool discard_answer(struct request *request) {
    if (request->task != NULL || request_is_unacknowledged(request)) {
        return false;
    }
    request->dependencies = NULL;
    buf_reset(&request->body);
    buf_reset(&request->waiter.record.events);
    return true;
}

/* --- CONFIRM, AWAIT_BARRIER, AWAIT_MAJORITY --- */

enum step_result request_confirm(struct request *request, enum errc code) {
    request->dependencies->outcome = code;
    request->dependencies->began_us = metric_clock_us();
    return request_next(request, AT_CONFIRM);
}

/* Two kinds of request keep waiting while the group seems cut off. An administrator often acts
 * right after a repair, before the probes have noticed it. A deactivation waits because
 * request_doubt_deactivation takes a wait of full length for a missing confirmation. */
static enum step_result await_tickets(struct request *request) {
    request->dependencies->wait.outlasts_cut = request->task != NULL || request->is_deactivation;
    waiter_majority(&request->waiter, &request->dependencies->wait,
                    request->is_deactivation ? DEACTIVATION_MS : MAJORITY_WAIT_MS);
    return request_wait(request, AT_AWAIT_MAJORITY);
}

static enum step_result out_of_memory(struct request *request) {
    return request_fail(request,
                        request_is_unacknowledged(request) ? ERR_OUTCOME_UNKNOWN : ERR_NO_MEMORY);
}

/* Returns a ticket in the arena, or NULL if the dependency needs a barrier. */
static Redoubt__GroupTicket *vouched_ticket(struct request *request,
                                            const struct dependency *dependency) {
    const Redoubt__GroupBarrier *barrier = &dependency->barrier;
    const struct vouched_read read = {.vouch = request->origin.vouch,
                                      .epoch = barrier->epoch,
                                      .id = barrier->id,
                                      .names = barrier->names,
                                      .n_names = barrier->n_names,
                                      .shows_one_secret = request->dependencies->outcome == OK &&
                                                          request->op->resource == RESOURCE_SECRET};
    uint64_t names[LIMIT_GROUP_BARRIER_NAMES];
    Redoubt__GroupTicket ticket = REDOUBT__GROUP_TICKET__INIT;
    struct view *view = view_new(request->service->engine);

    ticket.id = barrier->id;
    ticket.epoch = barrier->epoch;
    ticket.names = names;
    const bool is_vouched =
        view != NULL && view_vouched_ticket(view, &read, request->service->region, &ticket);

    view_free(view);
    MARK_IF(is_vouched, READ_VOUCHED);
    return is_vouched ? copy_ticket(&request->arena, &ticket) : NULL;
}

enum step_result step_confirm(struct request *request) {
    const bool has_vouch = request->origin.vouch != 0 && request->reach == REACH_GROUP;
    size_t n = 0;

    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        if (has_vouch && item->ticket == NULL) {
            item->ticket = vouched_ticket(request, dependency_of(item));
        }
        n += item->ticket == NULL ? 1 : 0;
    }
    if (n == 0) {
        return has_vouch && request->arena.failed ? out_of_memory(request) : await_tickets(request);
    }
    struct proposal **proposals = arena_alloc(&request->arena, n * sizeof(struct proposal *));
    if (proposals == NULL || request->arena.failed) {
        return out_of_memory(request);
    }
    n = 0;
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        struct dependency *dependency = dependency_of(item);

        if (item->ticket != NULL) {
            continue;
        }
        FIELD_SET(&dependency->barrier, now_ms, request_clock_ms(request->service));
        dependency->proposal = proposal_new(COMMAND_GROUP_BARRIER, &dependency->barrier.base);
        if (dependency->proposal == NULL ||
            !arena_at_end(&request->arena, proposal_release, dependency->proposal)) {
            return out_of_memory(request);
        }
        proposals[n++] = dependency->proposal;
    }
    waiter_propose(&request->waiter, proposals, n);
    return request_wait(request, AT_AWAIT_BARRIER);
}

static enum step_result barrier_failed(struct request *request,
                                       const struct dependency *dependency) {
    const enum errc code = dependency->proposal->code;

    if (!discard_answer(request)) {
        return fail_unconfirmed(request, dependency);
    }
    if (code == OK) { /* the primary or the group's options have changed */
        return request_await_primary(request);
    }
    request->err.code = OK;
    return code == ERR_NOT_LEADER || code == ERR_UNAVAILABLE || code == ERR_OUTCOME_UNKNOWN
               ? request_next(request, AT_FIND_LEADER)
               : request_fail(request, code);
}

enum step_result step_await_barrier(struct request *request) {
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        const struct proposal *proposal = dependency_of(item)->proposal;

        if (item->ticket == NULL && proposal->code == OK && proposal->result->code == OK) {
            item->ticket = proposal->result->group_ticket;
        }
        if (item->ticket == NULL) {
            return barrier_failed(request, dependency_of(item));
        }
    }
    return await_tickets(request);
}

static void report_unstorable(struct request *request) {
    for (struct majority_item *item = first_item(request); item != NULL; item = item->next) {
        const struct dependency *dependency = dependency_of(item);
        struct err err;

        if (item->ack == GROUP_ACK_UNSTORABLE && dependency->barrier.n_names == 1) {
            (void)explain(request, dependency, dependency->is_change, &err);
            request->task->on_unstorable(request->task, dependency->names[0], err.message);
        }
    }
}

enum step_result step_await_majority(struct request *request) {
    const enum errc outcome = request->dependencies->outcome;
    const bool reports_each = request->task != NULL && request->task->on_unstorable != NULL;
    const struct dependency *unconfirmed = find_unconfirmed(request, !reports_each);

    /* A deactivation leaves a record that reaches every region later, so it needs no majority.
     * If another region is taking over, the wait has ended early, and the client must retry. */
    if (unconfirmed != NULL && !(request->is_deactivation && unconfirmed->is_change &&
                                 unconfirmed->item.ack != GROUP_ACK_UNKNOWN)) {
        return unconfirmed->item.ack == GROUP_ACK_UNKNOWN && discard_answer(request)
                   ? request_await_primary(request)
                   : fail_unconfirmed(request, unconfirmed);
    }
    metric_observe_us(METRIC_GROUP_MAJORITY_SECONDS,
                      metric_clock_us() - request->dependencies->began_us);
    if (reports_each) {
        report_unstorable(request);
    }
    request->dependencies = NULL;
    if (outcome != OK) {
        return request_fail(request, outcome);
    }
    if (request->task != NULL) {
        return request_end_task(request);
    }
    return request->op->class == OP_WRITE ? request_next(request, AT_WORD)
                                          : request_end_read(request);
}

#include "api/routing/request_current.h"

#include "api/routing/request_coverage.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_kms.h"
#include "api/routing/request_majority.h"
#include "model/secret_id.h"
#include "storage/groups/group_vouch.h"

#include <stdio.h>
#include <string.h>

/* A read waits this long for its own region's confirmation. After that it goes to the primary
 * without a vouch, so that an election in this region delays it little. */
enum { VOUCH_MS = 50 };

/* The secrets that a read can show. A group is current if the read has to be linearizable in it. */
struct scope {
    const struct request *request;
    Redoubt__Groups *groups;   /* owned */
    char name[LIMIT_NAME + 1]; /* "" unless the request is about one secret */
    const Redoubt__Group *current[LIMIT_GROUPS];
    size_t n_current;
    bool has_others; /* the read can also show secrets outside the current groups */
    bool is_list;
};

static bool is_current_in(const struct request *request, const Redoubt__Group *group) {
    return group != NULL && !group->is_leaving && group->config->acks_majority &&
           (request->consistency == CONSISTENCY_LINEARIZABLE || request->origin.is_for_primary ||
            group->config->reads_linearizable);
}

static void add_to_scope(void *arg, const Redoubt__Group *group, const char *name) {
    struct scope *scope = arg;

    scope->is_list = name == NULL;
    if (!is_current_in(scope->request, group)) {
        scope->has_others = true;
        return;
    }
    for (size_t i = 0; i < scope->n_current; i++) {
        if (scope->current[i] == group) {
            return;
        }
    }
    CHECK(scope->n_current < LIMIT_GROUPS);
    scope->current[scope->n_current++] = group;
    if (name != NULL && scope->request->op->each == NULL) {
        (void)snprintf(scope->name, sizeof(scope->name), "%.*s", LIMIT_NAME, name);
    }
}

/* A key that this region lacks may have just been created, and SDKs do not repeat the errors for a
 * missing key. The primary therefore answers, unless the client has asked for a local read. A list
 * stays local, because it also has the regional keys. */
static enum errc add_key_to_scope(const struct view *view, struct scope *scope) {
    const struct request *request = scope->request;
    struct kms_subject subject;
    const enum errc code = request_kms_subject(request, view, scope->groups, &subject);

    if (code != OK || subject.group == NULL || subject.kind == SUBJECT_LIST) {
        return code;
    }
    const bool may_be_new = subject.kind == SUBJECT_UNKNOWN && !subject.is_foreign_alias &&
                            subject.group->config->acks_majority && !request->context.stale &&
                            request->consistency == CONSISTENCY_DEFAULT;
    const bool is_asked =
        is_current_in(request, subject.group) && (request->consistency == CONSISTENCY_DEFAULT ||
                                                  request->consistency == CONSISTENCY_LINEARIZABLE);

    if (may_be_new || is_asked) {
        scope->current[scope->n_current++] = subject.group;
        (void)snprintf(scope->name, sizeof(scope->name), "%s", subject.item.text);
    }
    return OK;
}

/* The caller releases ret->groups, also after an error. */
static enum errc find_scope(const struct request *request, struct scope *ret) {
    struct view *view = view_new(request->service->engine);

    *ret = (struct scope){.request = request};
    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    enum errc code = view_groups(view, &ret->groups);
    if (code == OK && ret->groups != NULL) {
        code = request->op->service == AWS_KMS
                   ? add_key_to_scope(view, ret)
                   : request_each_group_read(request, view, ret->groups, add_to_scope, ret);
    }
    view_free(view);
    return code;
}

/* One region has to read all secrets in one view. Only this region has its own secrets outside the
 * groups. A list that reaches beyond the groups stays local unless the client asks for more, so
 * that a group's setting does not break an account's ordinary lists. */
static enum read_reach reach_of(const struct scope *scope) {
    const struct request *request = scope->request;

    if (scope->n_current == 0) {
        return REACH_REGION;
    }
    const char *primary = scope->current[0]->promised->region;
    const bool may_be_local = scope->is_list && request->consistency == CONSISTENCY_DEFAULT;
    bool has_one_reader =
        !scope->has_others || (!may_be_local && strcmp(primary, request->service->region) == 0);

    for (size_t i = 1; i < scope->n_current; i++) {
        has_one_reader =
            has_one_reader && strcmp(scope->current[i]->promised->region, primary) == 0;
    }
    return has_one_reader ? REACH_GROUP : may_be_local ? REACH_LOCAL_LIST : REACH_REFUSED;
}

bool request_is_current(const struct request *request) {
    struct scope scope;

    if (!request_may_be_current(request)) {
        return false;
    }
    const bool is_current = find_scope(request, &scope) == OK && reach_of(&scope) == REACH_GROUP;
    groups_release(&scope.groups);
    return is_current;
}

/* Forwards the read to the group's primary, with this member's vouch if it can give one. */
static enum step_result leave_with_vouch(struct request *request, const Redoubt__Group *group) {
    const struct service *service = request->service;
    const bool is_current = request->is_confirmed || node_read_barrier(service->node) == OK;

    if (!is_current && !request->route.has_tried_vouch) {
        request->route.has_tried_vouch = true;
        waiter_ask(&request->waiter, TICKET_READ, world_mono_ms(service->world) + VOUCH_MS);
        return request_wait(request, AT_AWAIT_VOUCH);
    }
    const enum step_result result = request_leave_region(request, group, GROUP_FOLLOWER);
    struct view *view = is_current ? view_new(service->engine) : NULL;

    if (view != NULL) {
        request->route.vouch = view_group_vouch(view, group->id, service->region);
        view_free(view);
    }
    return result;
}

enum step_result step_await_vouch(struct request *request) {
    request->is_confirmed = request->waiter.ticket.code == OK;
    return request_next(request, AT_BARRIER);
}

static bool is_read_at_primary(struct request *request, const struct scope *scope,
                               enum step_result *ret) {
    request->is_in_group = true;
    for (size_t i = 0; i < scope->n_current; i++) {
        const Redoubt__Group *group = scope->current[i];
        const enum group_role role = group_role(group, request->service->region, NULL);

        request->has_automatic_failover = group->config->is_automatic;
        if (role != GROUP_PRIMARY) {
            *ret = role == GROUP_FOLLOWER && !request_is_for_primary(request)
                       ? leave_with_vouch(request, group)
                       : request_leave_region(request, group, role);
            return false;
        }
        if (request_depend_on(request, group, scope->name[0] != '\0' ? scope->name : NULL) != OK) {
            *ret = request_fail(request, ERR_NO_MEMORY);
            return false;
        }
    }
    if (!node_is_current_leader(request->service->node)) { /* only the leader can propose */
        *ret = request_next(request, AT_FIND_LEADER);
        return false;
    }
    if (request->context.stale) { /* the group's setting overrides the node's default */
        request->context.stale = false;
        *ret = request_next(request, AT_BARRIER);
        return false;
    }
    return true;
}

bool request_is_read_here(struct request *request, enum step_result *ret) {
    struct scope scope;
    const enum errc code = find_scope(request, &scope);
    bool is_here = false;

    request->dependencies = NULL;
    request->reach = code == OK ? reach_of(&scope) : REACH_REGION;
    if (code != OK) {
        *ret = request_fail(request, code);
    } else if (request->reach == REACH_GROUP) {
        is_here = is_read_at_primary(request, &scope, ret);
    } else if (request->origin.is_for_primary) { /* the two members see different groups */
        *ret = request_fail(request, ERR_NOT_PRIMARY);
    } else {
        is_here = true;
    }
    groups_release(&scope.groups);
    return is_here;
}

enum errc request_refuse_read(struct request *request) {
    return err_set(&request->err, ERR_INVALID_REQUEST,
                   "This read cannot be linearizable, because no single region is the primary of "
                   "all secrets that it can return. Read the secrets of each failover group in a "
                   "request of their own, by their ids or with a name filter inside the group's "
                   "prefix. To accept the state of %s, which may lag, send the header "
                   "x-redoubt-consistency: local.",
                   request->service->region);
}

enum errc request_depend_on_batch(struct request *request, const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const struct op_context *context = &request->context;
    enum errc code = context->n_read_ids > 0 ? view_groups(view, &groups) : OK;

    for (size_t i = 0; code == OK && i < context->n_read_ids; i++) {
        struct secret_id id;

        if (secret_id_parse(context->read_ids[i], &id, NULL) != OK ||
            strlen(id.name) > LIMIT_NAME) {
            continue;
        }
        const Redoubt__Group *group =
            groups_find_secret(groups, id.is_arn ? id.account : request->caller->account, id.name);
        if (is_current_in(request, group)) {
            code = request_depend_on(request, group, id.name);
        }
    }
    return code;
}

const char *request_consistency_header(const struct request *request) {
    if (request->reach == REACH_GROUP) {
        const bool is_confirmed = request->code == OK ||
                                  (request->is_authorized && errc_http_status(request->code) < 500);
        return is_confirmed ? "linearizable" : NULL;
    }
    return request->code == OK && request->op->class == OP_READ &&
                   (request->reach == REACH_LOCAL_LIST || request->consistency == CONSISTENCY_LOCAL)
               ? "local"
               : NULL;
}

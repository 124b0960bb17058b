#include "api/routing/request_coverage.h"

#include "api/access/authorize.h"
#include "api/routing/request_kms.h"
#include "api/secretsmanager/list_filters.h"
#include "model/secret_id.h"

#include <string.h>

/* A list checks at most this many pending names. With more, it counts as incomplete. */
enum { PENDING_CHECKED_MAX = 256 };

/* --- the members of the request --- */

static const void *member_named(const struct request *request, const char *wire) {
    const struct shape *shape = request->op->in;

    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        if (strcmp(shape->fields[i].wire, wire) == 0) {
            return (const char *)request->in + shape->fields[i].offset;
        }
    }
    return NULL;
}

/* Returns one of the ids of a request that names several secrets, or NULL. */
static const char *listed_id(const struct request *request, size_t index,
                             char room[LIMIT_SECRET_ID + 1]) {
    return request->op->secret_at != NULL ? request->op->secret_at(request->in, index, room) : NULL;
}

/* Returns the filters of a request that lists secrets, and NULL for any other request. */
static const struct shape_list *filters_of(const struct request *request) {
    if (request->op->service != AWS_SECRETSMANAGER || request->op->resource != RESOURCE_ANY) {
        return NULL;
    }
    char room[LIMIT_SECRET_ID + 1];

    return listed_id(request, 0, room) != NULL ? NULL : member_named(request, "Filters");
}

/* Returns the SecretId, or the name of a new secret, or NULL. */
static const char *secret_id_of(const struct request *request) {
    const struct op *op = request->op;

    if (op->service != AWS_SECRETSMANAGER || op->resource == RESOURCE_ANY) {
        return NULL;
    }
    return shape_text(op->in, request->in, op->resource == RESOURCE_NAME ? F_NAME : F_SECRET_ID);
}

/* Each region promotes its own replicas, and authorizes the association of its own cross-account
 * copies. These requests go to the primary only after the state machine has refused them with
 * ERR_NOT_PRIMARY. The primary does not repeat the checks of an association. */
static bool is_local_write(const struct request *request) {
    return request->op->begins_in_signed_region && !request->has_passed_checks &&
           !request->origin.is_for_primary;
}

static enum errc find_group(const struct request *request, const struct view *view,
                            const char *secret_id, struct secret_id *id, struct group_lookup *ret) {
    *ret = (struct group_lookup){.role = GROUP_OUTSIDE};
    if (secret_id_parse(secret_id, id, NULL) != OK || strlen(id->name) > LIMIT_NAME) {
        return OK; /* the operation refuses the request */
    }
    return view_group_of(view, id->is_arn ? id->account : request->caller->account, id->name, ret);
}

enum errc request_group_of_write(struct request *request, const struct view *view,
                                 struct group_lookup *ret, const char **ret_name) {
    const char *secret_id = secret_id_of(request);
    UNZEROED struct secret_id id;

    *ret = (struct group_lookup){.role = GROUP_OUTSIDE};
    if (secret_id == NULL) {
        return request->op->service == AWS_KMS
                   ? request_kms_group_of_write(request, view, ret, ret_name)
                   : OK;
    }
    const enum errc code = find_group(request, view, secret_id, &id, ret);
    if (ret->role != GROUP_PRIMARY && is_local_write(request)) {
        ret->role = GROUP_OUTSIDE;
        ret->group = NULL;
    }
    if (code != OK || ret->role == GROUP_OUTSIDE) {
        return code;
    }
    *ret_name = arena_strdup(&request->arena, id.name);
    return *ret_name != NULL ? OK : ERR_NO_MEMORY;
}

/* --- requests that are signed for another member --- */

static bool is_shared(const struct request *request, const Redoubt__Group *group) {
    return group != NULL && !group->is_leaving &&
           (request->signed_region == NULL ||
            group_has_name(group->config, request->signed_region));
}

/* A region that has left the group has only outdated copies, so it is never asked. */
static bool is_for_kept_name(const struct request *request, const Redoubt__Group *group) {
    return group != NULL && group_keeps_name(group->config, request->signed_region);
}

/* If only requests for missing secrets were forwarded to the signing region, another account could
 * tell which secrets exist. Its requests are therefore also forwarded unless it may read the
 * secret. This check lacks the request's parameters, so it may forward a legitimate read too. */
static bool may_know_of(struct request *request, const struct view *view, const char *secret_id) {
    request_context_fill(request, view);
    struct op_context context = request->context;
    struct err ignored = {.code = OK};

    request->context.view = NULL;
    context.origin = NULL;
    context.err = &ignored;
    return authorize_secret(&context,
                            request->op->resource == RESOURCE_SECRET
                                ? request->op->iam_action
                                : "secretsmanager:GetSecretValue",
                            secret_id, NULL) == OK;
}

/* If this region has neither the secret nor its deletion, the signed region may have received the
 * secret first, or may have a secret of that name that is outside the group. */
static enum errc cover_read(const struct view *view, const Redoubt__Group *group, const char *name,
                            enum coverage *ret) {
    Redoubt__Secret *secret = NULL;
    uint64_t deleted_at = 0;
    enum errc code = view_secret_labelled(view, group->config->account, name, &secret);

    if (code == OK && secret == NULL) {
        code = view_group_tombstone(view, group->id, name, &deleted_at);
    }
    const bool is_known = secret != NULL ? !group_suspects(group, secret) : deleted_at != 0;

    *ret = is_known ? COVERAGE_FULL : COVERAGE_LACKING;
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

/* While the group gathers, a name that it does not have may be the signing region's own secret. */
static enum errc cover_gathering(const struct request *request, const struct view *view,
                                 const Redoubt__Group *group, const char *name,
                                 enum coverage *ret) {
    Redoubt__Secret *secret = NULL;
    uint64_t deleted_at = 0;
    enum errc code = view_secret_labelled(view, group->config->account, name, &secret);

    code = code == OK ? view_group_tombstone(view, group->id, name, &deleted_at) : code;
    if (secret != NULL ? secret->group == NULL : deleted_at == 0 && request->op->class != OP_READ) {
        *ret = COVERAGE_NONE;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static enum errc cover_secret(struct request *request, const struct view *view,
                              const char *secret_id, enum coverage *ret) {
    struct group_lookup lookup;
    struct secret_id id;
    enum errc code = find_group(request, view, secret_id, &id, &lookup);

    *ret = code == OK && is_shared(request, lookup.group) ? COVERAGE_FULL : COVERAGE_NONE;
    if (*ret == COVERAGE_FULL && lookup.group->config->gathers && request->from == FROM_CLIENT &&
        !is_for_kept_name(request, lookup.group)) {
        code = cover_gathering(request, view, lookup.group, id.name, ret);
    }
    if (code == OK && *ret == COVERAGE_FULL && request->op->class == OP_READ &&
        !is_for_kept_name(request, lookup.group)) {
        code = cover_read(view, lookup.group, id.name, ret);
        if (*ret == COVERAGE_FULL &&
            strcmp(lookup.group->config->account, request->caller->account) != 0 &&
            !may_know_of(request, view, secret_id)) {
            *ret = COVERAGE_LACKING;
        }
    }
    group_lookup_fini(&lookup);
    return code;
}

/* Returns true if the filter selects names by prefixes only, without a negation. */
static bool is_by_prefix(const struct list_filter *filter) {
    bool is_plain = filter->key != NULL && strcmp(filter->key, "name") == 0 && filter->values.n > 0;

    for (size_t i = 0; is_plain && i < filter->values.n; i++) {
        is_plain = filter->values.items[i][0] != '!';
    }
    return is_plain;
}

static bool covers_prefix(const struct request *request, const Redoubt__Groups *groups,
                          const char *prefix) {
    return is_shared(request, groups_find_secret(groups, request->caller->account, prefix));
}

/* Returns true if the filters select only names that are in groups. */
static bool covers_list(const struct request *request, const Redoubt__Groups *groups,
                        const struct shape_list *list) {
    const struct list_filter *filters = list->items;
    bool is_covered = covers_prefix(request, groups, "");

    for (size_t i = 0; !is_covered && i < list->n; i++) {
        is_covered = is_by_prefix(&filters[i]);
        for (size_t k = 0; is_covered && k < filters[i].values.n; k++) {
            is_covered = covers_prefix(request, groups, filters[i].values.items[k]);
        }
    }
    return is_covered;
}

/* Returns false if the filters exclude `name`. With `is_prefix`, they must exclude every name that
 * begins with `name`. */
static bool may_list(const struct shape_list *list, const char *name, bool is_prefix) {
    const struct list_filter *filters = list->items;
    bool may = true;

    for (size_t i = 0; may && i < list->n; i++) {
        may = !is_by_prefix(&filters[i]);
        for (size_t k = 0; !may && k < filters[i].values.n; k++) {
            const char *value = filters[i].values.items[k];

            may = strncmp(name, value, strlen(value)) == 0 ||
                  (is_prefix && strncmp(name, value, strlen(name)) == 0);
        }
    }
    return may;
}

static bool may_list_group(const struct request *request, const struct shape_list *filters,
                           const Redoubt__Group *group) {
    return !group->is_leaving && strcmp(group->config->account, request->caller->account) == 0 &&
           may_list(filters, group->config->prefix, true);
}

/* A member is asked first even for a covered list, because it can have replicas and copies from
 * outside the group under the same prefix. */
static enum errc cover_list(const struct request *request, const struct view *view,
                            const struct shape_list *list, enum coverage *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(view, &groups);

    *ret = covers_list(request, groups, list) ? COVERAGE_FALLBACK : COVERAGE_NONE;
    for (size_t i = 0; *ret == COVERAGE_FALLBACK && i < groups->n_items; i++) {
        if (may_list_group(request, list, groups->items[i]) &&
            is_for_kept_name(request, groups->items[i])) {
            *ret = COVERAGE_FULL;
        }
    }
    return code;
}

/* A watch without a list covers a prefix, or the whole account. */
static enum errc cover_watched_prefix(const struct request *request, const struct view *view,
                                      enum coverage *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const char *prefix = *shape_member(request->op->in, request->in, "Prefix");
    const enum errc code = view_groups(view, &groups);

    *ret = covers_prefix(request, groups, prefix != NULL ? prefix : "") ? COVERAGE_FULL
                                                                        : COVERAGE_NONE;
    return code;
}

enum errc request_coverage(struct request *request, const struct view *view, enum coverage *ret) {
    const char *secret_id = secret_id_of(request);
    const struct shape_list *filters = filters_of(request);
    char room[LIMIT_SECRET_ID + 1];
    enum errc code = OK;

    *ret = COVERAGE_NONE;
    if (request->op->service == AWS_KMS) {
        return request_kms_coverage(request, view, ret);
    }
    if (secret_id != NULL) {
        return is_local_write(request) ? OK : cover_secret(request, view, secret_id, ret);
    }
    if (request->op->is_watch &&
        !((const struct str_list *)member_named(request, "SecretIdList"))->present) {
        return cover_watched_prefix(request, view, ret);
    }
    if (filters != NULL) {
        return cover_list(request, view, filters, ret);
    }
    if (request->op->secret_at == NULL) { /* GetRandomPassword is about no secret */
        *ret = request->op->class == OP_READ ? COVERAGE_FALLBACK : COVERAGE_NONE;
        return OK;
    }
    *ret = COVERAGE_FULL;
    for (size_t i = 0; code == OK && *ret != COVERAGE_NONE; i++) {
        const char *id = listed_id(request, i, room);
        enum coverage one;

        if (id == NULL) {
            break;
        }
        code = cover_secret(request, view, id, &one);
        *ret = one < *ret ? one : *ret;
    }
    return code;
}

/* --- lists that could be short --- */

struct gap_search {
    const struct request *request;
    const struct view *view;
    const struct shape_list *filters;
    const Redoubt__Group *group;
    size_t checked;
    bool has_gap;
    bool has_failed; /* the name that leaves the gap cannot be stored */
    enum errc code;
};

/* A pending name leaves no gap if this region can list an earlier state of the secret. */
static bool check_pending(void *arg, const Redoubt__GroupPending *pending) {
    struct gap_search *search = arg;
    Redoubt__Secret *secret = NULL;

    search->has_gap = ++search->checked > PENDING_CHECKED_MAX;
    if (!search->has_gap && !name_is_of_key_item(pending->name) &&
        may_list(search->filters, pending->name, false)) {
        search->code = view_secret_labelled(search->view, search->group->config->account,
                                            pending->name, &secret);
        search->has_gap = secret == NULL || group_suspects(search->group, secret) ||
                          (secret->group == NULL && search->request->signed_region != NULL);
        search->has_failed = pending->failure != 0;
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return search->code == OK && !search->has_gap;
}

static enum errc check_group(struct request *request, const struct view *view,
                             const struct shape_list *filters, const Redoubt__Group *group) {
    struct gap_search search = {.request = request,
                                .view = view,
                                .filters = filters,
                                .group = group,
                                .has_gap = !group->has_copy || group->has_rewind_to};
    enum errc code =
        search.has_gap ? OK : view_each_group_pending(view, group->id, "", check_pending, &search);

    code = code != OK ? code : search.code;
    if (code != OK || !search.has_gap) {
        return code;
    }
    request->context.awaits_arrival =
        group->config->acks_majority && group->has_copy && !search.has_failed;
    return err_set(&request->err, ERR_UNAVAILABLE,
                   "The list would be incomplete, because %s has not received all secrets of "
                   "failover group %s. Try again, or call another member region.",
                   request->service->region, group->config->name);
}

enum errc request_check_list(struct request *request, const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const struct shape_list *filters = filters_of(request);
    enum errc code = filters != NULL ? view_groups(view, &groups) : OK;

    if (request->op->service == AWS_KMS) {
        return request_kms_check_read(request, view);
    }

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        const Redoubt__Group *group = groups->items[i];

        if (may_list_group(request, filters, group)) {
            request->is_in_group = true;
            code = check_group(request, view, filters, group);
        }
    }
    return code;
}

/* --- the groups that a read touches --- */

static enum errc visit_secret(const struct request *request, const struct view *view,
                              const Redoubt__Groups *groups, const char *secret_id,
                              group_read_fn *visit, void *arg) {
    struct group_lookup lookup;
    struct secret_id id;

    if (secret_id_parse(secret_id, &id, NULL) != OK || strlen(id.name) > LIMIT_NAME) {
        return OK; /* the operation refuses the id */
    }
    const enum errc code = view_group_in(
        view, groups, id.is_arn ? id.account : request->caller->account, id.name, &lookup);
    if (code == OK) {
        visit(arg, lookup.group, id.name);
    }
    return code;
}

enum errc request_each_group_read(const struct request *request, const struct view *view,
                                  const Redoubt__Groups *groups, group_read_fn *visit, void *arg) {
    const char *secret_id = secret_id_of(request);
    const struct shape_list *filters = filters_of(request);
    char room[LIMIT_SECRET_ID + 1];
    enum errc code = OK;

    if (secret_id != NULL) {
        return visit_secret(request, view, groups, secret_id, visit, arg);
    }
    for (size_t i = 0; code == OK; i++) {
        const char *id = listed_id(request, i, room);

        if (id == NULL) {
            break;
        }
        code = visit_secret(request, view, groups, id, visit, arg);
    }
    for (size_t i = 0; filters != NULL && i < groups->n_items; i++) {
        if (may_list_group(request, filters, groups->items[i])) {
            visit(arg, groups->items[i], NULL);
        }
    }
    if (filters != NULL && !covers_list(request, groups, filters)) {
        visit(arg, NULL, NULL);
    }
    return code;
}

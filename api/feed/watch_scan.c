#include "api/feed/watch_scan.h"

#include "api/access/access_target.h"
#include "api/access/group_access.h"
#include "api/secretsmanager/op_support.h"
#include "model/secret_id.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

enum { AUTHORIZATION_EFFORT = 32, FOUND_FIRST = 4 };

/* --- authorization --- */

/* A pass can authorize hundreds of secrets, so each gets an arena of its own. */
struct scratch {
    struct arena arena;
    struct op_context context;
};

static void scratch_init(struct scratch *scratch, const struct op_context *context) {
    arena_init(&scratch->arena, LIMIT_REQUEST_ARENA);
    scratch->context = *context;
    scratch->context.arena = &scratch->arena;
}

/* An ARN of another region would be watched without ever changing, so it is refused. */
static enum errc check_region(struct op_context *context, const struct watched_secret *secret) {
    struct secret_id id;

    context->account = secret->account;
    const enum errc code = op_secret_id(context, secret->id, &id);
    if (code != ERR_RESOURCE_NOT_FOUND) {
        return code;
    }
    return err_set(context->err, ERR_INVALID_PARAMETER,
                   "%.*s cannot be a secret of %s. Watch it in the region that its ARN names.",
                   LIMIT_NAME, secret->id, context->signed_region);
}

enum errc watched_secret_authorize(struct op_context *context, struct watched_secret *secret) {
    struct scratch scratch;
    struct op_target target;

    scratch_init(&scratch, context);
    secret->sight = SIGHT_NONE;
    enum errc code = access_target_of_labelled(&scratch.context, secret->id, &target);
    code = code == OK ? watch_sight_of(&scratch.context, &target, false, &secret->sight) : code;
    if (code == OK && secret->sight != SIGHT_NONE) {
        code = group_access_check(&scratch.context, secret->id, &target, OK);
        code = code == OK ? check_region(&scratch.context, secret) : code;
    }
    context->awaits_arrival = scratch.context.awaits_arrival;
    arena_fini(&scratch.arena);
    return code;
}

/* A removal is judged by the tags and the policy that the secret had at the end. */
static enum errc target_of_removal(struct op_context *context, const struct recent_change *change,
                                   struct op_target *ret) {
    Redoubt__Secret *secret = NULL;
    char arn[ARN_MAX + 1];
    const enum errc code = recent_change_removed(change, &secret);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (!op_keep(context->arena, secret)) {
        return op_no_memory(context);
    }
    secret_arn(arn, sizeof(arn), context->signed_region, change->account, change->name,
               change->suffix);
    *ret = access_target_of_record(arena_strdup(context->arena, arn), change->account, secret);
    return op_done(context);
}

/* Any other change is judged by the secret's present state. If the secret is gone, the scan will
 * reach its removal. A removal from a group's log can be judged only by the secret's name. */
static enum errc sight_of_change(struct watch_scan *scan, const struct recent_change *change,
                                 enum watch_sight *ret) {
    struct scratch scratch;
    struct op_target target = {.secret = NULL};

    scratch_init(&scratch, scan->context);
    scan->walk.effort -=
        scan->walk.effort < AUTHORIZATION_EFFORT ? scan->walk.effort : AUTHORIZATION_EFFORT;
    *ret = SIGHT_NONE;
    const bool is_by_name = change->kind == RECENT_REMOVED && scan->reads_group_log;
    enum errc code = change->kind == RECENT_REMOVED && !is_by_name
                         ? target_of_removal(&scratch.context, change, &target)
                         : access_target_of_labelled(&scratch.context, change->name, &target);
    if (code == OK && (is_by_name || (target.secret != NULL &&
                                      strcmp(target.secret->suffix, change->suffix) == 0))) {
        code = watch_sight_of(&scratch.context, &target, scan->secrets == NULL, ret);
    }
    /* A group's log has only the name of a removed secret. If the name alone gives no access, the
     * caller may still have seen the secret through its tags or its policy, so it gets a Reset. */
    scan->walk.is_lost = scan->walk.is_lost || (is_by_name && *ret == SIGHT_NONE);
    arena_fini(&scratch.arena);
    return code;
}

/* --- failover groups --- */

/* A failover can discard the change's stamp, so the name's present stamp limits it. */
static enum errc find_stamp(const struct view *view, const Redoubt__Group *group,
                            const struct recent_change *change, uint64_t *ret) {
    Redoubt__Secret *secret = NULL;
    enum errc code = view_secret_labelled(view, change->account, change->name, &secret);

    *ret = secret != NULL && secret->group != NULL ? secret->group->stamp : 0;
    if (code == OK && secret == NULL) {
        code = view_group_tombstone(view, group->id, change->name, ret);
    }
    if (change->kind != RECENT_REMOVED && change->group_stamp < *ret) {
        *ret = change->group_stamp;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

/* The primary of a group applies a write before a majority has stored it. A failover could still
 * discard the write, so a read that follows an early event might not see the change. */
static enum errc check_majority(const struct op_context *context,
                                const struct recent_change *change, bool *ret_is_unconfirmed) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    Redoubt__GroupTicket ticket = REDOUBT__GROUP_TICKET__INIT;
    uint64_t name = group_name_hash(change->name);
    enum errc code = change->group_stamp != 0 ? view_groups(context->view, &groups) : OK;
    const Redoubt__Group *group = groups_find_secret(groups, change->account, change->name);

    if (group == NULL || !group->config->acks_majority ||
        !group_is_led_by(group, context->region)) {
        return code;
    }
    code = find_stamp(context->view, group, change, &ticket.stamp);
    code = code == OK ? view_group_log(context->view, group->id, &log) : code;
    ticket.epoch = group->epoch;
    ticket.lowest = ticket.stamp;
    ticket.names = &name;
    ticket.n_names = 1;
    *ret_is_unconfirmed =
        code == OK && group_ticket_check(group, log, &ticket, NULL) == GROUP_ACK_WAITING;
    return code;
}

/* --- collecting --- */

static struct watch_found *find(const struct watch_scan *scan, const char *id) {
    for (size_t i = 0; i < scan->n_found; i++) {
        if (strcmp(scan->found[i].id, id) == 0) {
            return &scan->found[i];
        }
    }
    return NULL;
}

/* The array doubles whenever its length is a power of two. Returns NULL without memory. */
static struct watch_found *append(struct watch_scan *scan, const char *id, uint64_t index) {
    struct arena *arena = scan->context->arena;
    const size_t n = scan->n_found;

    if (n == 0 || (n >= FOUND_FIRST && (n & (n - 1)) == 0)) {
        struct watch_found *found =
            arena_alloc(arena, (n == 0 ? FOUND_FIRST : 2 * n) * sizeof(*found));

        if (found == NULL) {
            return NULL;
        }
        for (size_t i = 0; i < n; i++) {
            found[i] = scan->found[i];
        }
        scan->found = found;
    }
    scan->found[n] = (struct watch_found){
        .id = arena_strdup(arena, id), .kind = RECENT_METADATA, .index = index};
    return scan->found[n].id != NULL ? &scan->found[scan->n_found++] : NULL;
}

static enum errc report(struct watch_scan *scan, const char *id,
                        const struct recent_change *change) {
    const enum errc code = check_majority(scan->context, change, &scan->is_unconfirmed);

    if (code != OK || scan->is_unconfirmed) {
        return code;
    }
    struct watch_found *found = find(scan, id);
    found = found != NULL ? found : append(scan, id, change->index);
    if (found == NULL) {
        return ERR_NO_MEMORY;
    }
    if (change->kind != RECENT_METADATA) {
        found->kind = change->kind;
    }
    if (scan->secrets == NULL && scan->n_found >= WATCH_PAGE) {
        scan->walk.effort = 0;
    }
    return OK;
}

static bool is_visible(enum watch_sight sight, const struct recent_change *change) {
    return sight == SIGHT_ALL || (sight == SIGHT_VALUE && change->kind != RECENT_METADATA);
}

static enum errc visit_in_prefix(struct watch_scan *scan, const struct recent_change *change) {
    enum watch_sight sight = SIGHT_NONE;

    if (strncmp(change->name, scan->prefix, strlen(scan->prefix)) != 0 ||
        strcmp(change->account, scan->context->caller->account) != 0) {
        return OK;
    }
    const enum errc code = sight_of_change(scan, change, &sight);
    return code == OK && is_visible(sight, change) ? report(scan, change->name, change) : code;
}

/* A group's log has only the latest change of each name. If that is about another secret than the
 * watched ARN, the watched secret has been removed. */
static enum errc visit_in_group_log(struct watch_scan *scan, const struct watched_secret *secret,
                                    const struct recent_change *change, bool is_other) {
    struct recent_change seen = *change;

    seen.kind = is_other ? RECENT_REMOVED : change->kind;
    return is_visible(secret->sight, &seen) ? report(scan, secret->id, &seen) : OK;
}

static enum errc visit_in_list(struct watch_scan *scan, const struct recent_change *change) {
    const uint64_t hash = watch_key_of(change->account, change->name, false).hash;
    enum errc code = OK;

    for (size_t i = 0; i < scan->n_secrets && code == OK && !scan->is_unconfirmed; i++) {
        struct watched_secret *secret = &scan->secrets[i];
        enum watch_sight sight = secret->sight;

        if (secret->hash != hash || strcmp(secret->name, change->name) != 0 ||
            strcmp(secret->account, change->account) != 0) {
            continue;
        }
        const bool is_other =
            secret->suffix[0] != '\0' && strcmp(secret->suffix, change->suffix) != 0;

        if (scan->reads_group_log) {
            code = visit_in_group_log(scan, secret, change, is_other);
            continue;
        }
        if (is_other) {
            continue;
        }
        if (change->kind == RECENT_REMOVED && sight == SIGHT_NONE) {
            code = sight_of_change(scan, change, &sight);
            secret->has_removal = sight != SIGHT_NONE;
        } else if (sight == SIGHT_NONE) {
            secret->has_removal =
                false; /* the name has a new secret, which the caller may not see */
        }
        if (code == OK && is_visible(sight, change)) {
            code = report(scan, secret->id, change);
        }
    }
    return code;
}

enum errc watch_scan_visit(struct watch_scan *scan, const struct recent_change *change) {
    return scan->secrets != NULL ? visit_in_list(scan, change) : visit_in_prefix(scan, change);
}

struct visit {
    struct watch_scan *scan;
    enum errc code;
};

static bool visit_change(void *arg, const struct recent_change *change) {
    struct visit *visit = arg;
    struct watch_scan *scan = visit->scan;

    visit->code = watch_scan_visit(scan, change);
    return visit->code == OK && !scan->is_unconfirmed && scan->n_found <= WATCH_FOUND_MAX;
}

enum errc watch_scan_run(struct watch_scan *scan) {
    struct visit visit = {.scan = scan};

    scan->walk.effort = WATCH_SCAN_EFFORT;
    const enum errc code = view_each_recent(scan->context->view, &scan->walk, visit_change, &visit);
    scan->walk.is_lost = scan->walk.is_lost || scan->n_found > WATCH_FOUND_MAX;
    /* The cursor stays before a log entry that has an unconfirmed change. The entry's other changes
     * wait too, or every request would report them again at once. */
    while (scan->n_found > 0 && scan->found[scan->n_found - 1].index > scan->walk.position) {
        scan->n_found--;
    }
    return code != OK ? code : visit.code;
}

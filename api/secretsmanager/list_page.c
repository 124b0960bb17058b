#include "api/secretsmanager/list_page.h"

#include "api/access/page_token.h"
#include "api/secretsmanager/op_group.h"
#include "model/levels.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The scan for one page. It runs in time slices ("turns"), so its state lives in the arena. */
struct walk {
    struct op_context *context;
    struct list_page page;
    const char *query;
    struct list_cursor cursor;
    bool is_by_seq;
    size_t shown;
    size_t arena_end; /* the page is full once arena->used reaches this value */
    bool is_full;
    struct list_turns turns;
    uint64_t began_ms;
    const Redoubt__Groups *groups; /* set during a turn, if the page is for another member */
    enum errc code;
};

/* The number of running scans that need more than one turn. LIMIT_LIST_TURN_EFFORT is divided among
 * them, so that many long scans delay other requests little more than a single scan does. */
static atomic_uint n_long_walks;

void list_turns_end(struct list_turns *turns) {
    if (turns->is_counted) {
        turns->is_counted = false;
        atomic_fetch_sub_explicit(&n_long_walks, 1, memory_order_relaxed);
    }
}

static void end_turns(void *turns) {
    list_turns_end(turns);
}

uint64_t list_turns_effort(const struct list_turns *turns) {
    enum { SHARES_MAX = 32 }; /* with smaller shares, a turn would mostly be spent seeking */
    const unsigned shares =
        turns->is_counted ? atomic_load_explicit(&n_long_walks, memory_order_relaxed) : 1;

    return LIMIT_LIST_TURN_EFFORT / (shares < SHARES_MAX ? shares : SHARES_MAX);
}

uint64_t list_turns_us(const struct list_turns *turns) {
    return list_turns_effort(turns) / 10;
}

void list_turns_share(struct list_turns *turns) {
    if (!turns->is_counted) {
        turns->is_counted = true;
        atomic_fetch_add_explicit(&n_long_walks, 1, memory_order_relaxed);
    }
}

enum errc list_turns_continue(struct op_context *context, struct list_turns *turns,
                              struct op_turn next) {
    if (!turns->is_counted) {
        list_turns_share(turns);
        if (!arena_at_end(context->arena, end_turns, turns)) {
            return op_no_memory(context);
        }
    }
    context->next_turn = next;
    return OK;
}

/* Another member has only the secrets of the groups that it shares with this region. */
static bool signing_region_has(const struct walk *walk, const Redoubt__Secret *secret) {
    const struct op_context *context = walk->context;

    if (!op_is_for_other_member(context)) {
        return true;
    }
    const Redoubt__Group *group = op_group_in(context, walk->groups, secret->name, secret);
    return group != NULL && group_has_name(group->config, context->signed_region);
}

/* Adds a secret to the page. The scan stops only at the first secret that does not fit, so that a
 * full page has a NextToken only if more secrets follow. */
static bool walk_secret(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct walk *walk = arg;

    if (!signing_region_has(walk, secret)) {
        return true;
    }
    if (walk->shown == walk->page.max || walk->context->arena->used >= walk->arena_end) {
        walk->is_full = true;
        return false;
    }
    walk->shown++;
    walk->code = walk->page.show(walk->page.arg, secret, primary_region);
    return walk->code == OK;
}

/* Releases before level 12 list in other orders: by created_seq in place of the creation time, and
 * with other ties between the secrets of groups. A list must end in the order in which it began,
 * and the nodes of a region share their tokens during an upgrade. So:
 *
 * - A token of the present orders has the time and the rank in its name. A former one has no name.
 * - The order of creation is the former one below level 12, and after a former token.
 * - The former ties cannot be followed, so neither release accepts the other's token where they
 *   could differ. */
static enum errc choose_order(struct walk *walk, bool *ret_has_other_ties) {
    struct op_context *context = walk->context;
    const struct list_page *page = &walk->page;
    const bool has_ties = page->order == LIST_BY_CHANGED || page->order == LIST_BY_ACCESSED;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    unsigned level = 0;
    enum errc rc = view_level(context->view, &level);

    rc = rc == OK && has_ties ? view_groups(context->view, &groups) : rc;
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    const bool is_mixed = level < LEVEL_OF_LIST_ORDER;

    *ret_has_other_ties = false;
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        *ret_has_other_ties =
            *ret_has_other_ties || strcmp(groups->items[i]->config->account, context->account) == 0;
    }
    walk->is_by_seq = is_mixed && page->order == LIST_BY_CREATED;
    walk->query =
        arena_printf(context->arena, "order=%d,%s;deleted=%s;filters=%s%s", (int)page->order,
                     page->descending ? "desc" : "asc", page->planned_deletion ? "shown" : "hidden",
                     page->filters.text, is_mixed && *ret_has_other_ties ? ";ties=rank" : "");
    return walk->query != NULL ? OK : op_no_memory(context);
}

static enum errc seal_position(const struct walk *walk, const char **ret) {
    struct list_position at = walk->cursor.at;

    if (walk->page.order != LIST_BY_NAME && !walk->is_by_seq) {
        (void)snprintf(at.name, sizeof(at.name), "%" PRIx64 " %" PRIx64, (uint64_t)at.when,
                       at.rank);
    }
    at.when = walk->page.order != LIST_BY_CREATED ? at.when : 0;
    return page_token_seal(walk->context, walk->page.operation, walk->query, &at, ret);
}

static enum errc open_position(struct walk *walk, const char *next_token, bool has_other_ties) {
    struct op_context *context = walk->context;
    struct list_position *at = &walk->cursor.at;
    const enum errc rc =
        page_token_open(context, walk->page.operation, walk->query, next_token, at);
    char *rest = NULL;

    if (rc != OK || walk->page.order == LIST_BY_NAME) {
        return rc;
    }
    walk->is_by_seq = at->name[0] == '\0' && walk->page.order == LIST_BY_CREATED;
    if (at->name[0] == '\0') {
        return has_other_ties ? err_default(context->err, ERR_INVALID_NEXT_TOKEN) : OK;
    }
    at->when = (int64_t)strtoull(at->name, &rest, 16);
    at->rank = strtoull(rest, NULL, 16);
    return OK;
}

static enum errc finish(struct walk *walk) {
    const char *next_token = NULL;

    list_turns_end(&walk->turns);
    const enum errc rc = walk->cursor.has_more ? seal_position(walk, &next_token) : OK;

    return rc == OK ? walk->page.done(walk->page.arg, next_token) : rc;
}

static bool needs_another_turn(const struct walk *walk) {
    const struct op_context *context = walk->context;

    return walk->cursor.has_more && !walk->is_full && !context->is_last_turn &&
           (walk->shown == 0 ||
            world_mono_ms(context->world) - walk->began_ms < LIMIT_LIST_FILL_MS);
}

static enum errc take_turn(struct op_context *context, void *arg) {
    struct walk *walk = arg;
    const struct list_page *page = &walk->page;
    const struct list_query query = {
        .order = page->order,
        .descending = page->descending,
        .is_by_seq = walk->is_by_seq,
        .with_scheduled = page->planned_deletion,
        .filters = page->filters.items,
        .n_filters = page->filters.n,
        .region = context->region,
    };
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc rc = op_is_for_other_member(context) ? view_groups(context->view, &groups) : OK;

    walk->cursor.effort = list_turns_effort(&walk->turns);
    if (rc == OK) {
        walk->groups = groups;
        rc = view_list(context->view, context->account, &query, &walk->cursor, walk_secret, walk);
        walk->groups = NULL;
    }
    if (rc != OK || walk->code != OK) {
        return rc != OK ? err_default(context->err, rc) : walk->code;
    }
    if (!needs_another_turn(walk)) {
        return finish(walk);
    }
    return list_turns_continue(context, &walk->turns, (struct op_turn){take_turn, walk});
}

enum errc list_page_walk(struct op_context *context, const struct list_page *page,
                         const char *next_token) {
    struct walk *walk = arena_alloc(context->arena, sizeof(*walk));
    bool has_other_ties = false;

    if (walk == NULL) {
        return op_no_memory(context);
    }
    *walk = (struct walk){.context = context,
                          .page = *page,
                          .arena_end = context->arena->used + LIMIT_LIST_BYTES,
                          .began_ms = world_mono_ms(context->world)};
    enum errc rc = choose_order(walk, &has_other_ties);

    rc = rc == OK && next_token != NULL ? open_position(walk, next_token, has_other_ties) : rc;
    return rc == OK ? take_turn(context, walk) : rc;
}

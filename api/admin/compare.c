/* Compares this region's primaries with their replicas in another region (replication/compare.h).
 * Each request handles one page:
 *
 *   gather (in turns) -> ask the other region -> read barrier -> evaluate -> [command] -> answer
 *
 * If the other region answers for only a part of the range, the range is gathered again up to that
 * point, and the rest belongs to the next page. */
#include "api/admin/admin.h"
#include "replication/compare_report.h"
#include "storage/groups/group_role.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define IN(X) IN_REGION(X, F_REQ) IN_AFTER(X) IN_HOW(X, F_NONE)
OP_IN(IN)

struct comparison {
    struct compare_range range;
    struct differences found;
    uint64_t renewed;
    uint64_t groups;
};

static void comparison_fini(void *arg) {
    struct comparison *comparison = arg;

    compare_range_fini(&comparison->range);
    free(comparison->found.items);
}

static struct compare_eyes eyes_of(const struct task *task) {
    return (struct compare_eyes){.region = task->service->region,
                                 .other = ((const struct in *)task->in)->region,
                                 .view = task->view,
                                 .keyring = task->service->keyring};
}

static enum errc reply_page(struct task *task) {
    const struct in *in = task->in;
    const struct comparison *comparison = task->work;
    struct compare_page page = {.links = comparison->range.n,
                                .has_unsettled = true,
                                .unsettled = comparison->range.unsettled,
                                .has_groups = comparison->groups > 0,
                                .groups = comparison->groups,
                                .renewed = comparison->renewed,
                                .items = comparison->found.items,
                                .n = comparison->found.n,
                                .next = comparison->found.next,
                                .is_done = comparison->found.is_done};

    (void)snprintf(page.from, sizeof(page.from), "%s", task->service->region);
    (void)snprintf(page.to, sizeof(page.to), "%s", in->region);
    compare_page_write(task->body, &page);
    if (!task->record.is_skipped) {
        buf_printf(&task->record.results, "{\"renewed\":%" PRIu64 "}\n", comparison->renewed);
    }
    return OK;
}

static enum errc conclude(struct task *task) {
    const struct in *in = task->in;
    struct comparison *comparison = task->work;

    if (!admin_how_has(in->how, COMPARE_HEAL)) {
        return reply_page(task);
    }
    struct renewal *renewal = arena_alloc(task->arena, sizeof(*renewal));
    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    compare_renewal(&comparison->found, in->region, task->context->now_ms,
                    admin_how_has(in->how, COMPARE_ORPHANS), renewal);
    comparison->renewed = renewal->command.n_items;
    return comparison->renewed > 0
               ? task_propose(task, COMMAND_LINKS_RENEW, &renewal->command.base, reply_page)
               : reply_page(task);
}

static task_fn gather;

static enum errc evaluate(struct task *task) {
    struct comparison *comparison = task->work;
    const struct buf *response = &task->call->response;
    const struct compare_eyes eyes = eyes_of(task);

    if (compare_judge(&eyes, &comparison->range, response->data, response->len, &comparison->found,
                      task->err) != OK) {
        return task->err->code = ERR_UNAVAILABLE;
    }
    return compare_range_cut(&comparison->range, &comparison->found.next) ? gather(task)
                                                                          : conclude(task);
}

static enum errc check_call(struct task *task) {
    const struct peer_call *call = task->call;

    if (call->code != OK) {
        return err_set(task->err, ERR_UNAVAILABLE, "Region %s cannot be reached: %s", call->region,
                       call->error);
    }
    if (call->status == 404 || call->status == 400) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Region %s runs another release, whose secrets cannot be compared with "
                       "those of %s.",
                       call->region, task->service->region);
    }
    if (call->status == 403) {
        return err_set(task->err, ERR_ACCESS_DENIED, "Region %s does not know %s as a peer.",
                       call->region, task->service->region);
    }
    return call->status == 200 ? OK
                               : err_set(task->err, ERR_UNAVAILABLE,
                                         "Region %s does not answer now. Try again.", call->region);
}

static enum errc region_answered(struct task *task) {
    const enum errc code = check_call(task);

    return code == OK ? task_read(task, evaluate) : code;
}

static enum errc gather(struct task *task) {
    struct comparison *comparison = task->work;
    const struct compare_eyes eyes = eyes_of(task);
    const struct task_call spec = {
        .region = eyes.other, .path = COMPARE_PATH, .body = &comparison->range.body};

    if (compare_ask(&eyes, &comparison->range, task->err) != OK) {
        return task->err->code = ERR_UNAVAILABLE;
    }
    if (!comparison->range.is_ready) {
        return task_pause(task, 0, gather);
    }
    return comparison->range.is_cut ? conclude(task) : task_call(task, &spec, region_answered);
}

static enum errc count_shared_groups(const struct compare_eyes *eyes, uint64_t *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(eyes->view, &groups);

    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        *ret += group_find_member(groups->items[i]->config, eyes->other) != NULL ? 1 : 0;
    }
    return code;
}

static enum errc compare_replicas(struct task *task) {
    const struct in *in = task->in;
    const bool with_values = admin_how_has(in->how, COMPARE_VALUES);
    struct comparison *comparison = task_work_new(task, sizeof(*comparison), comparison_fini);
    uint8_t salt[COMPARE_SALT];
    struct name_place after;

    if (with_values && keyring_is_sealed(task->service->keyring)) {
        return ERR_SEALED;
    }
    world_random(task->service->world, salt, sizeof(salt));
    CHECK(compare_place_of(in->after, &after));
    if (comparison == NULL ||
        !compare_range_init(&comparison->range, in->after[0] != '\0' ? &after : NULL,
                            with_values ? salt : NULL)) {
        return ERR_NO_MEMORY;
    }
    const struct compare_eyes eyes = eyes_of(task);
    const enum errc code = count_shared_groups(&eyes, &comparison->groups);

    return code == OK ? gather(task) : code;
}

/* If another region sends the request, only the replicas in that region are compared, and the
 * "heal" option is ignored. */
static enum errc check_request(struct task *task) {
    struct in *in = task->in;
    struct name_place after;

    if (task->via == VIA_PEER) {
        in->region = task->peer_region;
        in->how = admin_how_has(in->how, COMPARE_VALUES) ? COMPARE_VALUES : "";
    }
    task->record.is_skipped = !admin_how_has(in->how, COMPARE_HEAL);
    enum errc code = admin_check_how(task, in->how, COMPARE_WORDS);
    code = code == OK ? admin_check_other_region(task, in->region) : code;
    if (code == OK && !peer_regions_know(task->service->regions, in->region)) {
        return err_set(task->err, ERR_INVALID_PARAMETER, "%s is not a peer of %s.", in->region,
                       task->service->region);
    }
    return code == OK && !compare_place_of(in->after, &after) ? admin_bad_cursor(task) : code;
}

const struct op op_admin_compare_replicas = {
    ADMIN_OP(WRITE, "CompareReplicas", "POST /v1/regions/compare", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "Compare the replicas in another region with their primaries in this region, a page "
               "at a time. If `how` is `heal`, secrets whose replicas differ are sent again",
    .in = &in_shape,
    .effects = EFFECTS(ON_ANY("ReplicateSecretToRegions", COMPARE_HEAL),
                       ON_ANY("RemoveRegionsFromReplication", COMPARE_ORPHANS)),
    .admin.report = &compare_page_json,
    .admin.check = check_request,
    .admin.run = compare_replicas,
};

static enum errc relay_page(struct task *task) {
    buf_append(task->body, task->call->response.data, task->call->response.len);
    return check_call(task);
}

static enum errc compare_replicas_here(struct task *task) {
    const struct in *in = task->in;
    const struct task_call spec = {.region = in->region,
                                   .op = &op_admin_compare_replicas,
                                   .in = in,
                                   .path = COMPARE_PAGE_PATH};

    return task_call(task, &spec, relay_page);
}

const struct op op_admin_compare_replicas_here = {
    ADMIN_OP(READ, "CompareReplicasHere", "POST /v1/regions/compared", FOR_ADMINISTRATORS),
    .summary = "Compare the replicas in this region with their primaries in another region, a page "
               "at a time",
    .in = &in_shape,
    .admin.report = &compare_page_json,
    .admin.site = RUNS_HERE,
    .admin.check = check_request,
    .admin.run = compare_replicas_here,
};

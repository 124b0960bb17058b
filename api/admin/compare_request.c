/* The comparison that an administrator asks for, a piece an admin request:
 *
 *   gather (in turns) -> ask the other region -> a confirmed read -> judge -> [command] -> answer
 *
 * Where the other region answers for a part of the range only, its links are counted again before
 * the command: the others belong to the next piece. */
#include "api/admin/compare_endpoints.h"
#include "api/response.h"
#include "model/secret_id.h"
#include "replication/compare_report.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BODY_MAX = 768 * 1024 }; /* RENEWAL_ITEMS with the longest names, some of them escaped */

#define PAGE_PATH "/v1/compare/page"

struct comparison {
    struct compare_range range;
    struct differences found;
    uint64_t renewed;
};

static void comparison_free(void *work) {
    struct comparison *comparison = work;

    compare_range_fini(&comparison->range);
    free(comparison->found.items);
    free(comparison);
}

static struct compare_eyes eyes_of(const struct admin_request *admin, const struct view *view) {
    return (struct compare_eyes){.region = admin->service->region,
                                 .other = admin->ask.region,
                                 .view = view,
                                 .keyring = admin->service->keyring};
}

/* --- the answer --- */

static void reply_page(struct admin_request *admin) {
    const struct comparison *comparison = admin->work;
    struct compare_page page = {.links = comparison->range.n,
                                .has_unsettled = true,
                                .unsettled = comparison->range.unsettled,
                                .renewed = comparison->renewed,
                                .items = comparison->found.items,
                                .n = comparison->found.n,
                                .next = comparison->found.next,
                                .is_done = comparison->found.is_done};
    struct buf body;

    (void)snprintf(page.from, sizeof(page.from), "%s", admin->service->region);
    (void)snprintf(page.to, sizeof(page.to), "%s", admin->ask.region);
    buf_init(&body, BODY_MAX);
    compare_page_write(&body, &page);
    admin_reply(admin, &body);
    buf_fini(&body);
}

/* The audit record says how many replicas are sent again or removed. */
static void reply_healed(struct admin_request *admin) {
    const struct comparison *comparison = admin->work;

    buf_init(&admin->event.done, LIMIT_ADMIN_BODY);
    buf_printf(&admin->event.done, "{\"renewed\":%" PRIu64 "}\n", comparison->renewed);
    reply_page(admin);
}

static void heal(struct admin_request *admin) {
    struct comparison *comparison = admin->work;
    struct renewal *renewal = malloc(sizeof(*renewal));

    if (renewal == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    compare_renewal(&comparison->found, admin->ask.region, world_wall_ms(admin->service->world),
                    admin_how_has(&admin->ask, COMPARE_ORPHANS), renewal);
    comparison->renewed = renewal->command.n_items;
    if (comparison->renewed == 0) {
        reply_healed(admin);
    } else {
        admin_propose(admin, COMMAND_LINKS_RENEW, &renewal->command.base, reply_healed);
    }
    free(renewal);
}

static void gather(struct admin_request *admin);

static void conclude(struct admin_request *admin) {
    if (admin_how_has(&admin->ask, COMPARE_HEAL)) {
        heal(admin);
    } else {
        reply_page(admin);
    }
}

static void judge(struct admin_request *admin) {
    struct comparison *comparison = admin->work;
    const struct peer_call *call = admin->call;
    struct view *view = view_new(admin->service->engine);
    const struct compare_eyes eyes = eyes_of(admin, view);
    struct err err;
    enum errc code = view == NULL ? err_default(&err, ERR_NO_MEMORY)
                                  : compare_judge(&eyes, &comparison->range, call->response.data,
                                                  call->response.len, &comparison->found, &err);

    view_free(view);
    if (code != OK) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", err.message);
    } else if (compare_range_cut(&comparison->range, &comparison->found.next)) {
        gather(admin);
    } else {
        conclude(admin);
    }
}

/* --- the other region --- */

/* False: it gave no answer, and the admin request is answered. */
static bool has_answer(struct admin_request *admin) {
    const struct peer_call *call = admin->call;

    if (call->code != OK) {
        admin_fail(admin, ERR_UNAVAILABLE, "Region %s cannot be reached: %s", admin->ask.region,
                   call->error);
    } else if (call->status == 404 || call->status == 400) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Region %s runs another release, whose secrets cannot be compared with these.",
                   admin->ask.region);
    } else if (call->status == 403) {
        admin_fail(admin, ERR_ACCESS_DENIED, "Region %s does not know this one as a peer.",
                   admin->ask.region);
    } else if (call->status != 200) {
        admin_fail(admin, ERR_UNAVAILABLE, "Region %s does not answer now. Try again.",
                   admin->ask.region);
    } else {
        return true;
    }
    return false;
}

static void take_answer(struct admin_request *admin) {
    if (has_answer(admin)) {
        admin_read(admin, judge);
    }
}

static void gather(struct admin_request *admin) {
    static const struct region_question question = {.path = COMPARE_PATH};
    struct comparison *comparison = admin->work;
    struct view *view = view_new(admin->service->engine);
    const struct compare_eyes eyes = eyes_of(admin, view);
    struct err err;
    enum errc code = view == NULL ? err_default(&err, ERR_NO_MEMORY)
                                  : compare_ask(&eyes, &comparison->range, &err);

    view_free(view);
    if (code != OK) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", err.message);
    } else if (!comparison->range.is_ready) {
        admin_pause(admin, gather);
    } else if (comparison->range.is_cut) {
        conclude(admin);
    } else {
        admin_ask_region(admin, admin->ask.region, &question, &comparison->range.body, take_answer);
    }
}

/* --- the rows --- */

/* Of a region that is known, from a place; else answered. */
static bool ask_is_good(struct admin_request *admin, struct name_place *ret_after) {
    const struct service *service = admin->service;
    const char *region = admin->ask.region;

    if (!admin_needs_how(admin, COMPARE_WORDS)) {
        return false;
    }
    if (strcmp(region, service->region) == 0 || !region_name_is_valid(region) ||
        !peer_regions_know(service->regions, region)) {
        admin_fail(admin, ERR_INVALID_PARAMETER, "Region %s is no other region known here.",
                   region);
        return false;
    }
    if (!compare_place_of(admin->ask.after, ret_after)) {
        admin_fail(admin, ERR_MALFORMED, "after: as it was answered");
        return false;
    }
    return true;
}

void compare_run(struct admin_request *admin) {
    const bool with_values = admin_how_has(&admin->ask, COMPARE_VALUES);
    struct comparison *comparison;
    uint8_t salt[COMPARE_SALT];
    struct name_place after;

    if (admin->work != NULL) { /* the leader changed: from the start */
        admin->work_free(admin->work);
        admin->work = NULL;
    }
    admin->event.is_nothing = !admin_how_has(&admin->ask, COMPARE_HEAL);
    if (!ask_is_good(admin, &after)) {
        return;
    }
    if (with_values && keyring_is_sealed(admin->service->keyring)) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", errc_sentence(ERR_SEALED));
        return;
    }
    comparison = calloc(1, sizeof(*comparison));
    if (comparison == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    admin->work = comparison;
    admin->work_free = comparison_free;
    world_random(admin->service->world, salt, sizeof(salt));
    if (!compare_range_init(&comparison->range, after.account[0] != '\0' ? &after : NULL,
                            with_values ? salt : NULL)) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    gather(admin);
}

static void pass_on(struct admin_request *admin) {
    if (has_answer(admin)) {
        admin_reply(admin, &admin->call->response);
    }
}

void compared_check(struct admin_request *admin) {
    static const struct region_question question = {.path = PAGE_PATH};
    struct name_place after;
    struct buf body;

    if (!ask_is_good(admin, &after)) {
        return;
    }
    buf_init(&body, LIMIT_ADMIN_BODY);
    admin_ask_write(&body, &admin->ask);
    if (body.failed) {
        buf_fini(&body);
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    admin_ask_region(admin, admin->ask.region, &question, &body, pass_on);
}

/* Another region may see how its replicas are, and change nothing. */
void compare_page_handle(struct exchange *exchange, const struct service *service) {
    static const struct admin_row row = {
        "POST", "/v1/regions/compare", true, false, compare_run, NULL, NULL, false, NULL};
    const struct buf *body = &exchange_request(exchange)->body;
    struct admin_ask ask;
    struct err err;

    if (body->len > LIMIT_ADMIN_BODY || admin_ask_read(body->data, body->len, &ask, &err) != OK) {
        response_send_text(exchange, 400, "not a question about a comparison");
        return;
    }
    (void)snprintf(ask.region, sizeof(ask.region), "%s", exchange_peer_region(exchange));
    (void)snprintf(ask.how, sizeof(ask.how), "%s",
                   admin_how_has(&ask, COMPARE_VALUES) ? COMPARE_VALUES : "");
    admin_begin(exchange, service, &row, &ask, false);
}

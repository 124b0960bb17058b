#include "api/serving/currency_check.h"

#include "api/group_monitor.h"
#include "api/identity_home.h"
#include "api/response.h"
#include "api/serving/currency.h"
#include "base/log.h"
#include "replication/shipper.h"
#include "replication/wire.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ASK_MS = 450,
    CALL_MS = 1500, /* an older verdict is ignored too */
    /* A shorter lapse is not logged, because every start has one. */
    LOG_AFTER_MS = 2000,
};

/* Times are monotonic. */
struct currency_checker {
    struct service *service;
    uint64_t lapsed_ms; /* since when the node is not current, or 0 */
    bool is_logged;

    pthread_mutex_t lock; /* protects the following members */
    bool is_asking;
    uint64_t asked_ms, answered_ms;
    struct region_verdict answer;
};

struct currency_checker *currency_checker_new(struct service *service) {
    struct currency_checker *checker = calloc(1, sizeof(*checker));

    if (checker != NULL) {
        checker->service = service;
        CHECK(pthread_mutex_init(&checker->lock, NULL) == 0);
    }
    return checker;
}

void currency_checker_free(struct currency_checker *checker) {
    if (checker != NULL) {
        CHECK(pthread_mutex_destroy(&checker->lock) == 0);
        free(checker);
    }
}

/* --- from the leader to a follower --- */

void currency_handle(struct exchange *exchange, const struct service *service) {
    const uint64_t now_ms = world_mono_ms(service->world);
    Redoubt__RegionVerdict message = REDOUBT__REGION_VERDICT__INIT;
    struct region_verdict verdict;
    Redoubt__GroupVerdict rows[ARRAY_LEN(verdict.groups)], *groups[ARRAY_LEN(verdict.groups)];
    char *silent[ARRAY_LEN(verdict.silent)];
    AUTO(buf_fini) struct buf body;

    shipper_read_verdict(service->shipper, &verdict);
    message.groups = groups;
    message.silent = silent;
    for (size_t i = 0; i < verdict.n_groups; i++) {
        const struct group_verdict *group = &verdict.groups[i];
        Redoubt__GroupVerdict *row = groups[message.n_groups++] = &rows[i];

        redoubt__group_verdict__init(row);
        FIELD_SET(row, id, group->id);
        FIELD_SET(row, stance, group->stance);
        FIELD_SET(row, current_ms, group->until_ms > now_ms ? group->until_ms - now_ms : 0);
        FIELD_SET(row, is_incomplete, group->is_incomplete);
        FIELD_SET(row, is_cut_off, group->is_cut_off);
        row->has_age_ms = group->fresh_ms != 0;
        row->age_ms = now_ms > group->fresh_ms ? now_ms - group->fresh_ms : 0;
    }
    for (size_t i = 0; i < verdict.n_silent; i++) {
        silent[message.n_silent++] = verdict.silent[i];
    }
    buf_init(&body, LIMIT_HTTP_BODY);
    if (wire_append(&body, &message.base)) {
        response_send_raw(exchange, body.data, body.len);
    } else {
        response_send_no_memory(exchange);
    }
}

/* The durations count from the question, so a slow answer cannot make the node look newer. */
static void read_answer(const Redoubt__RegionVerdict *message, uint64_t asked_ms,
                        struct region_verdict *ret) {
    ret->n_groups = ret->n_silent = 0;
    for (size_t i = 0; i < message->n_groups && i < ARRAY_LEN(ret->groups); i++) {
        const Redoubt__GroupVerdict *row = message->groups[i];

        ret->groups[ret->n_groups++] = (struct group_verdict){
            .id = row->id,
            .stance = row->stance,
            .until_ms = row->current_ms != 0 ? asked_ms + row->current_ms : 0,
            .fresh_ms = row->has_age_ms && row->age_ms < asked_ms ? asked_ms - row->age_ms : 0,
            .is_incomplete = row->is_incomplete,
            .is_cut_off = row->is_cut_off};
    }
    for (size_t i = 0; i < message->n_silent && i < ARRAY_LEN(ret->silent); i++) {
        (void)snprintf(ret->silent[ret->n_silent++], sizeof(ret->silent[0]), "%s",
                       message->silent[i]);
    }
}

/* Runs on the peer client's thread. */
static void call_done(struct peer_call *call) {
    struct currency_checker *checker = call->arg;
    Redoubt__RegionVerdict *message =
        call->code == OK && call->status == 200
            ? redoubt__region_verdict__unpack(NULL, call->response.len, call->response.data)
            : NULL;

    CHECK(pthread_mutex_lock(&checker->lock) == 0);
    checker->is_asking = false;
    if (message != NULL) {
        read_answer(message, checker->asked_ms, &checker->answer);
        checker->answered_ms = checker->asked_ms;
    }
    CHECK(pthread_mutex_unlock(&checker->lock) == 0);
    redoubt__region_verdict__free_unpacked(message, NULL);
    peer_call_free(call);
}

/* The caller holds the lock. */
static void ask_leader(struct currency_checker *checker, uint64_t now_ms) {
    const struct service *service = checker->service;
    const uint64_t leader = node_leader(service->node);
    const bool is_due = leader != 0 && !checker->is_asking && now_ms - checker->asked_ms >= ASK_MS;
    struct peer_call *call = is_due ? peer_call_new() : NULL;

    if (call == NULL) {
        return;
    }
    call->region = service->region;
    call->node = leader;
    call->path = CURRENCY_PATH;
    call->content_type = WIRE_CONTENT_TYPE;
    call->timeout_ms = CALL_MS;
    call->is_probe = true;
    call->done_cb = call_done;
    call->arg = checker;
    checker->asked_ms = now_ms;
    checker->is_asking = peer_client_call(service->peers, call) == OK;
    if (!checker->is_asking) {
        peer_call_free(call);
    }
}

static void get_verdict(struct currency_checker *checker, uint64_t now_ms,
                        struct region_verdict *ret) {
    if (node_is_leader(checker->service->node)) {
        shipper_read_verdict(checker->service->shipper, ret);
        return;
    }
    CHECK(pthread_mutex_lock(&checker->lock) == 0);
    ask_leader(checker, now_ms);
    if (checker->answered_ms != 0 && now_ms - checker->answered_ms <= CALL_MS) {
        *ret = checker->answer;
    }
    CHECK(pthread_mutex_unlock(&checker->lock) == 0);
}

/* --- this node's duties --- */

static enum errc find_duties(struct currency_checker *checker, struct currency_duties *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(checker->service->engine);
    enum errc code = view != NULL ? view_all_groups(view, &groups) : ERR_NO_MEMORY;
    struct identity_home home = {.is_grouped = true};
    bool has_identity_group = false;

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        if (!groups->items[i]->is_leaving) {
            ret->ids[ret->n_ids++] = groups->items[i]->id;
            has_identity_group |= config_is_of_identities(groups->items[i]->config);
        }
    }
    view_free(view);
    if (code == OK && ret->n_ids > 0 && !has_identity_group) {
        code = identity_home_find(checker->service, &home);
    }
    if (!home.is_grouped && home.region[0] != '\0') {
        ret->ids[ret->n_ids++] = CURRENCY_IDENTITY_COPY_ID;
    }
    return code;
}

static void log_changes(struct currency_checker *checker, uint64_t now_ms) {
    const struct obstacle *obstacle = serving_verdict(checker->service, NULL, LAGS);

    if (obstacle == NULL) {
        if (checker->is_logged) {
            LOG_INFO("region.current", F_U64("ms", now_ms - checker->lapsed_ms));
        }
        checker->lapsed_ms = 0;
        checker->is_logged = false;
    } else if (checker->lapsed_ms == 0) {
        checker->lapsed_ms = now_ms;
    } else if (!checker->is_logged && now_ms - checker->lapsed_ms >= LOG_AFTER_MS) {
        checker->is_logged = true;
        LOG_INFO("region.not_current", F_STR("reason", obstacle->sentence));
    }
}

void currency_checker_turn(struct currency_checker *checker) {
    const struct service *service = checker->service;
    const uint64_t now_ms = world_mono_ms(service->world);
    /* The doubt must be read before the store. If the return of a group has just ended the doubt,
     * the store then shows that group too. */
    struct currency_duties duties = {.is_in_doubt = atomic_load(&service->doubts) &
                                                    serving_reasons_with(LAGS)};
    struct region_verdict verdict = {.n_groups = 0};

    if (find_duties(checker, &duties) != OK) {
        return; /* the last verdict expires by itself */
    }
    if (duties.n_ids > 0) {
        get_verdict(checker, now_ms, &verdict);
    }
    if (currency_update(service->currency, &duties, &verdict)) {
        group_monitor_notify(service->group_monitor); /* ends the waits for a majority */
    }
    log_changes(checker, now_ms);
}

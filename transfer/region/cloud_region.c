#include "transfer/region/cloud_region.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/ticker.h"
#include "cluster/raft/confirm_leading.h"
#include "storage/view.h"
#include "transfer/region/cloud_budget.h"
#include "transfer/region/cloud_look.h"
#include "transfer/region/replica_batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    IDLE_MS = 1000, /* the sleep of a thread that has no work */
    SECOND_MS = 1000,
    AGAIN_MS = 10 * 1000, /* the longest delay after a failed poll */
    FIRST_LOOK_MS = 3000, /* how long a batch waits for a new leader's first poll */
    PAUSE_MS = 20,
    RETRY_GAP_MS = 100, /* the shortest interval between retries, each of which scans the outbox */
    STATUS_OK = 200,
    STATUS_BUSY = 429,
    STATUS_AWAY = 503,
};

struct cloud_region {
    const struct cloud_regions_options *options;
    char name[LIMIT_REGION_NAME + 1];
    char *text; /* owned: the address */
    struct cloud_address address;
    struct cloud_budget budget;
    struct mailbox *calls; /* batches for the writer */
    struct ticker reader, writer;
    atomic_bool has_listed; /* ListSecrets has succeeded since this node became the leader */
    /* The lock guards these members. */
    pthread_mutex_t lock;
    struct service *service;     /* owned; NULL until the credentials have been read */
    bool is_looked_at;           /* this leader's latest poll has succeeded */
    char reason[SHIP_ERROR + 1]; /* the error of the latest poll, or "" */
    /* Only the reader thread uses these members. */
    struct cloud_look look;
    struct service_client *reader_client;
    int64_t seen_ms;    /* all changes before this time have been applied locally */
    unsigned decisions; /* the last value of ship_board_decisions */
    bool is_second;     /* a second full scan is due */
    struct ship_unreadable unreadable;
    /* Only the writer thread uses these members. */
    struct service_client *writer_client;
    struct replica_history history;
    uint64_t term; /* the Raft term in which the history began */
};

static void set_state(struct cloud_region *region, bool is_looked_at, const char *text) {
    char reason[SHIP_ERROR + 1];
    bool is_news;

    (void)snprintf(reason, sizeof(reason), "%s", text);
    CHECK(pthread_mutex_lock(&region->lock) == 0);
    is_news = region->is_looked_at != is_looked_at || strcmp(region->reason, reason) != 0;
    region->is_looked_at = is_looked_at;
    memcpy(region->reason, reason, sizeof(reason));
    CHECK(pthread_mutex_unlock(&region->lock) == 0);
    if (is_news && is_looked_at) {
        ship_board_restore(region->options->board, region->name);
        LOG_INFO("cloud.restored", F_STR("region", region->name));
    } else if (is_news && reason[0] != '\0') {
        LOG_WARN("cloud.away", F_STR("region", region->name), F_STR("reason", reason));
    }
}

/* Reports a failed poll. The next poll follows after `rest_ms`. */
static void tell_failure(struct cloud_region *region, const struct err *err, uint64_t rest_ms) {
    const struct world *world = region->options->world;

    set_state(region, false, err->message);
    ship_board_fail(region->options->board, region->name,
                    err->code == ERR_UNAVAILABLE ? OUTAGE_UNREACHABLE : OUTAGE_REFUSED,
                    region->reason, world_wall_ms(world), world_mono_ms(world) + rest_ms);
}

static bool is_leading(const struct cloud_region *region) {
    const struct cloud_regions_options *options = region->options;

    return node_is_leader(*options->node) && !keyring_is_sealed(options->keyring) &&
           !peer_regions_is_paused(options->regions, region->name);
}

/* Either thread opens the service on first use. After a failure, the next call tries again. */
static struct service *get_service(struct cloud_region *region, struct err *err) {
    const struct cloud_address *address = &region->address;
    const struct service_options options = {.endpoint = address->endpoint,
                                            .region = address->region != NULL ? address->region
                                                                              : region->name,
                                            .profile = address->profile,
                                            .credentials = address->credentials,
                                            .role = address->role,
                                            .role_endpoint = address->role_endpoint,
                                            .ca = address->ca,
                                            .is_cancelled = &region->reader.is_stopping};
    struct service *service;

    CHECK(pthread_mutex_lock(&region->lock) == 0);
    if (region->service == NULL && (cloud_address_check_tls(address, err) != OK ||
                                    service_new(&options, &region->service, err) != OK)) {
        region->service = NULL;
    }
    service = region->service;
    CHECK(pthread_mutex_unlock(&region->lock) == 0);
    return service;
}

/* Charges the budget for the calls so far. Returns true if more calls are allowed. */
static bool count_calls(struct cloud_region *region, struct service *service) {
    const struct world *world = region->options->world;
    const uint64_t calls = service_pace_calls(service_pace(service));
    const uint64_t most =
        cloud_budget_most(&region->budget, calls, world_wall_ms(world), world_mono_ms(world));

    service_pace_limit(service_pace(service), most);
    return calls < most;
}

static enum errc get_client(struct cloud_region *region, struct service_client **client,
                            struct err *err) {
    struct service *service = get_service(region, err);

    if (service == NULL) {
        return err->code;
    }
    if (!count_calls(region, service)) {
        return err_set(err, ERR_LIMIT_EXCEEDED,
                       "the budget of %llu calls a day is used up; it refills gradually",
                       (unsigned long long)region->address.calls_per_day);
    }
    if (*client == NULL) {
        *client = service_client_new(service);
    }
    return *client != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static struct cloud_context context_of(struct cloud_region *region, struct service_client *client) {
    const struct cloud_regions_options *options = region->options;

    return (struct cloud_context){.region = options->region,
                                  .name = region->name,
                                  .address = &region->address,
                                  .engine = options->engine,
                                  .keyring = options->keyring,
                                  .node = *options->node,
                                  .world = options->world,
                                  .client = client,
                                  .has_listed = &region->has_listed};
}

/* Confirms leadership. A deposed leader that was suspended must not overwrite its successor's
 * writes with older values. The check also ensures that a new leader's state has everything that
 * its predecessor committed. */
static enum errc still_leads(void *arg, struct err *err) {
    const struct cloud_region *region = arg;
    enum errc code = node_confirm_leading(*region->options->node, region->options->world);

    return code == OK ? OK : err_set(err, ERR_UNAVAILABLE, "this node is no longer the leader");
}

/* --- the reader --- */

static void tell(struct cloud_region *region) {
    const uint64_t today = cloud_budget_today(&region->budget);
    const unsigned place = metrics_place(METRIC_BY_REGION, region->name);

    followups_report(&region->look.followups, &region->unreadable);
    ship_board_service(region->options->board, region->name, today, region->seen_ms,
                       &region->unreadable);
    metric_set_at(METRIC_CLOUD_CALLS, place, (int64_t)today);
    metric_set_at(METRIC_CLOUD_SEEN, place, region->seen_ms);
    metric_set_at(METRIC_CLOUD_UNREADABLE, place, (int64_t)region->unreadable.n);
}

/* Returns the stored watermark: the time before which all changes in AWS have been applied. */
static int64_t seen_before(const struct cloud_region *region) {
    struct view *view = view_new(region->options->engine);
    Redoubt__Watermark *watermark = NULL;
    int64_t seen_ms = 0;

    if (view != NULL && view_watermark(view, region->name, &watermark) == OK && watermark != NULL) {
        seen_ms = watermark->complete_ms;
    }
    redoubt__watermark__free_unpacked(watermark, NULL);
    view_free(view);
    return seen_ms;
}

/* Returns true if the next poll must be a full scan. An operator's failover decision triggers two
 * full scans, because the first may run before the decision is applied. */
static bool wants_whole(struct cloud_region *region) {
    const unsigned decisions = ship_board_decisions(region->options->board);
    const bool is_wanted = decisions != region->decisions || region->is_second;

    region->is_second = decisions != region->decisions;
    region->decisions = decisions;
    return is_wanted;
}

/* Suspends polling. The list of unreadable secrets is cleared only if leadership was lost. */
static void stand_by(struct cloud_region *region) {
    region->look.since_ms = 0;
    atomic_store(&region->has_listed, false);
    set_state(region, false, "");
    if (!node_is_leader(*region->options->node) &&
        (region->seen_ms != 0 || region->look.followups.n > 0)) {
        cloud_look_reset(&region->look);
        region->seen_ms = 0;
        tell(region);
    }
}

static uint64_t read_turn(void *arg) {
    struct cloud_region *region = arg;
    struct cloud_context context;
    uint64_t rest_ms = (uint64_t)region->address.interval_s * SECOND_MS;
    struct err err;
    enum errc code;

    if (!is_leading(region) || still_leads(region, &err) != OK) {
        stand_by(region);
        return IDLE_MS;
    }
    if (region->look.followups.listed_ms == 0) {
        region->seen_ms = region->look.followups.listed_ms = seen_before(region);
        tell(region);
    }
    if (wants_whole(region)) {
        cloud_look_hurry(&region->look);
    }
    code = get_client(region, &region->reader_client, &err);
    if (code == OK) {
        context = context_of(region, region->reader_client);
        code = cloud_look(&context, &region->look, &region->reader.is_stopping, &err);
        (void)count_calls(region, region->service);
    }
    if (code == OK) {
        region->seen_ms = region->look.complete_ms;
        set_state(region, true, "");
        if (region->look.n_brought > 0) {
            LOG_INFO("cloud.brought", F_STR("region", region->name),
                     F_U64("secrets", region->look.n_brought));
        }
    } else if (!atomic_load(&region->reader.is_stopping)) {
        rest_ms = rest_ms < AGAIN_MS ? rest_ms : AGAIN_MS;
        tell_failure(region, &err, rest_ms);
    }
    tell(region);
    return rest_ms;
}

/* --- the writer --- */

static bool is_away(struct cloud_region *region, char reason[SHIP_ERROR + 1]) {
    bool is_looked_at;

    CHECK(pthread_mutex_lock(&region->lock) == 0);
    is_looked_at = region->is_looked_at;
    (void)snprintf(reason, SHIP_ERROR + 1, "%s",
                   region->reason[0] != '\0'
                       ? region->reason
                       : "the first scan of the secrets in AWS has not finished");
    CHECK(pthread_mutex_unlock(&region->lock) == 0);
    return !is_looked_at;
}

static bool is_unseen(struct cloud_region *region) {
    bool is_unseen;

    CHECK(pthread_mutex_lock(&region->lock) == 0);
    is_unseen = !region->is_looked_at && region->reason[0] == '\0';
    CHECK(pthread_mutex_unlock(&region->lock) == 0);
    return is_unseen;
}

/* Waits briefly for a new leader's first poll, because batches are refused until it succeeds. */
static void await_look(struct cloud_region *region) {
    if (is_unseen(region)) {
        ticker_wake(&region->reader);
    }
    for (int waited_ms = 0; waited_ms < FIRST_LOOK_MS && is_unseen(region) &&
                            service_pace_sleep(PAUSE_MS, &region->writer.is_stopping);
         waited_ms += PAUSE_MS) {
    }
}

/* Resets the write history in a new Raft term: another leader may have written in between. */
static void check_term(struct cloud_region *region) {
    struct node_status status;

    node_status(*region->options->node, &status);
    if (status.term != region->term) {
        region->term = status.term;
        replica_history_reset(&region->history, world_mono_ms(region->options->world));
    }
}

/* A batch is refused until a poll has succeeded. This region may have been restored to an earlier
 * time, and only a poll shows whether the replicas in AWS are newer. */
static void write_batch(struct cloud_region *region, struct peer_call *call) {
    char reason[SHIP_ERROR + 1];
    struct err err;
    enum errc code = ERR_UNAVAILABLE;

    await_look(region);
    if (is_away(region, reason)) {
        (void)err_set(&err, ERR_UNAVAILABLE, "%s", reason);
    } else {
        code = get_client(region, &region->writer_client, &err);
    }
    if (code == OK) {
        const struct cloud_context context = context_of(region, region->writer_client);
        const struct replica_batch batch = {.context = &context, .history = &region->history};
        check_term(region);
        service_client_guard(region->writer_client, still_leads, region);
        code = replica_batch_run(&batch, &call->body, &call->response, &err);
    }
    call->code = OK;
    call->status = code == OK ? STATUS_OK : STATUS_AWAY;
    if (code != OK && is_unseen(region) && atomic_load(&region->has_listed)) {
        /* AWS is reachable, and the first poll is merely slow. Respond with "busy", so that a
         * promotion does not treat AWS as lost. */
        call->status = STATUS_BUSY;
    }
    if (code != OK) {
        buf_reset(&call->response);
        buf_append_str(&call->response, err.message);
    }
}

static void write_batches(struct cloud_region *region) {
    struct message *message = mailbox_drain(region->calls);

    while (message != NULL) {
        struct peer_call *call = CONTAINER_OF(message, struct peer_call, message);
        message = message->next;
        write_batch(region, call);
        peer_client_give_back(region->options->client, call);
    }
}

static uint64_t write_turn(void *arg) {
    struct cloud_region *region = arg;
    struct replica_retries due;
    uint64_t now_ms;

    write_batches(region);
    now_ms = world_mono_ms(region->options->world);
    due = replica_history_take_due(&region->history, now_ms);
    if (due.has_failed || due.has_waiting) {
        /* Passing NULL instead of the region's name makes the shipper retry failed links too. */
        shipper_dirty(region->options->shipper, due.has_failed ? NULL : region->name);
    }
    if (due.next_ms - now_ms < RETRY_GAP_MS) {
        return RETRY_GAP_MS;
    }
    return due.next_ms - now_ms < IDLE_MS ? due.next_ms - now_ms : IDLE_MS;
}

void cloud_region_take(struct cloud_region *region, struct peer_call *call) {
    if (mailbox_push(region->calls, &call->message) == OK) {
        ticker_wake(&region->writer);
    } else {
        call->code = ERR_BUSY;
        (void)snprintf(call->error, sizeof(call->error), "too many batches are queued for AWS");
        peer_client_give_back(region->options->client, call);
    }
}

struct cloud_region *cloud_region_new(const struct cloud_regions_options *options, const char *name,
                                      const char *address) {
    struct cloud_region *region = calloc(1, sizeof(*region));
    struct err err;

    if (region == NULL) {
        return NULL;
    }
    region->options = options;
    (void)snprintf(region->name, sizeof(region->name), "%s", name);
    region->text = strdup(address);
    region->calls = mailbox_new(LIMIT_PEER_CALLS);
    if (region->text == NULL || region->calls == NULL) {
        mailbox_free(region->calls);
        free(region->text);
        free(region);
        return NULL;
    }
    CHECK(cloud_address_read(address, &region->address, &err) == OK);
    CHECK(pthread_mutex_init(&region->lock, NULL) == 0);
    cloud_budget_init(&region->budget, region->address.calls_per_day);
    ticker_start(&region->reader, "cloud-reader", 0, read_turn, region);
    ticker_start(&region->writer, "cloud-writer", IDLE_MS, write_turn, region);
    return region;
}

const char *cloud_region_name(const struct cloud_region *region) {
    return region->name;
}

const char *cloud_region_address(const struct cloud_region *region) {
    return region->text;
}

void cloud_region_stop(struct cloud_region *region) {
    ticker_stop(&region->reader);
    ticker_stop(&region->writer);
}

void cloud_region_free(struct cloud_region *region) {
    const unsigned place = metrics_place(METRIC_BY_REGION, region->name);

    ticker_join(&region->reader);
    ticker_join(&region->writer);
    metric_unset_at(METRIC_CLOUD_CALLS, place);
    metric_unset_at(METRIC_CLOUD_SEEN, place);
    metric_unset_at(METRIC_CLOUD_UNREADABLE, place);
    set_state(region, false, "this node is stopping");
    write_batches(region);
    replica_history_reset(&region->history, 0);
    cloud_look_reset(&region->look);
    ship_board_service(region->options->board, region->name, 0, 0, NULL);
    service_client_free(region->reader_client);
    service_client_free(region->writer_client);
    service_free(region->service);
    cloud_budget_fini(&region->budget);
    CHECK(pthread_mutex_destroy(&region->lock) == 0);
    mailbox_free(region->calls);
    free(region->text);
    free(region);
}

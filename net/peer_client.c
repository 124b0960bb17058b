/* One thread, one curl multi handle. Other threads only push calls into the mailbox, whose eventfd
 * curl polls together with its sockets; nothing of curl is touched elsewhere. A call is in exactly
 * one place: the mailbox, the list of active transfers, or back with its owner. */
#include "net/peer_client.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/node_id.h"
#include "base/world.h"
#include "net/curl_library.h"
#include "net/peer_client_inner.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    IDLE_TRANSFERS = 64, /* easy handles kept for the next call */
    WAIT_MAX_MS = 1000,
};

/* ---- Transfers (peer_transfer.h) are kept for the next call ---- */

static struct transfer *transfer_take(struct peer_client *client) {
    struct transfer *transfer = client->idle;

    if (transfer == NULL) {
        return transfer_new(client->regions, client->faults);
    }
    client->idle = transfer->next_idle;
    client->n_idle--;
    transfer->next_idle = NULL;
    return transfer;
}

static void transfer_give_back(struct peer_client *client, struct transfer *transfer) {
    transfer_clear(transfer);
    if (client->n_idle >= IDLE_TRANSFERS) {
        transfer_free(transfer);
        return;
    }
    transfer->next_idle = client->idle;
    client->idle = transfer;
    client->n_idle++;
}

static bool transfer_route(const struct peer_client *client, struct transfer *transfer,
                           const struct resolved *addresses) {
    const struct transfer_terms terms = {.identity = client->identity,
                                         .identity_number = client->identity_number,
                                         .age_s =
                                             connection_age_s(atomic_load(&client->reloaded_ms)),
                                         .idle_s = connection_idle_s(client->unanswered_ms)};

    return transfer_set_route(transfer, addresses, &terms);
}

/* ---- Calls ---- */

/* The one place where a call ends. `error` NULL: it stands in the call. */
static void call_complete(struct peer_client *client, struct peer_call *call, enum errc code,
                          bool is_unsent, int status, const char *error) {
    buf_fini(&call->body);
    if (code != OK) {
        buf_fini(&call->response);
    }
    call->code = code;
    call->is_unsent = code != OK && is_unsent;
    call->status = status;
    if (error != NULL) {
        (void)snprintf(call->error, sizeof(call->error), "%s", error);
    }
    clone_gate_note(&client->gate, call);
    (void)atomic_fetch_sub(&client->n_calls, 1);
    metric_add(METRIC_PEER_CALLS, -1);
    metric_add_at(METRIC_PEER_CALLS_DONE, code == OK ? METRIC_OUTCOME_OK : METRIC_OUTCOME_FAILED,
                  1);
    call->done_cb(call);
}

/* The next way that was not tried. False: there is none, or who is called is not known any more. */
static bool find_route(struct peer_client *client, struct transfer *transfer) {
    struct route *ret = &transfer->route;
    const struct peer_call *call = transfer->call;
    char address[LIMIT_ADDRESS + 1];

    if (call->node != 0) {
        return routes_to_node(&client->routes, call->node, ret);
    }
    bool found = peer_regions_address(client->regions, call->region, &transfer->turn, address);

    if (found && peer_watch_avoids(&client->watch, transfer)) {
        transfer->turn = (struct peer_turn){.wanted = transfer->turn.first + 2}; /* the next one */
        found = peer_regions_address(client->regions, call->region, &transfer->turn, address);
    }
    if (!found || (transfer->turn.is_witness && !call->may_be_to_witness)) {
        return false;
    }
    route_to_region(tls_region_label(call->region, transfer->turn.is_witness).text,
                    transfer->turn.generation, address, ret);
    return true;
}

static void transfer_enlist(struct peer_client *client, struct transfer *transfer) {
    CHECK(client->n_active < LIMIT_PEER_CALLS);
    transfer->at = client->n_active;
    client->active[client->n_active++] = transfer;
}

static bool transfer_start(struct peer_client *client, struct transfer *transfer) {
    if (curl_multi_add_handle(client->multi, transfer->easy) != CURLM_OK) {
        return false;
    }
    transfer_enlist(client, transfer);
    return true;
}

/* Off the multi handle and the list of active ones; the caller completes the call, or enlists the
 * transfer again. */
struct peer_call *transfer_detach(struct peer_client *client, struct transfer *transfer) {
    CHECK(client->active[transfer->at] == transfer);
    client->n_active--;
    client->active[transfer->at] = client->active[client->n_active];
    client->active[transfer->at]->at = transfer->at;
    if (transfer->hold != HOLD_NONE) {
        transfer->hold = HOLD_NONE;
        client->n_held--;
    } else {
        CHECK(curl_multi_remove_handle(client->multi, transfer->easy) == CURLM_OK);
    }
    return transfer->call;
}

/* The answer stops this node for good, so it counts only from a node of this region or from a
 * trusted peer. */
static void note_replacement(const struct peer_client *client, const struct peer_call *call) {
    if (client->replaced_cb != NULL && call->response.len == sizeof(uint64_t) &&
        (call->node != 0 || peer_regions_trust(client->regions, call->region))) {
        client->replaced_cb(client->replaced_arg, get_be64(call->response.data));
    }
}

/* What became of it goes to the caller; the transfer is detached. */
void transfer_finish(struct peer_client *client, struct transfer *transfer, CURLcode result) {
    struct peer_call *call = transfer->call;
    const bool is_unsent = !transfer->is_begun;
    enum errc code = ERR_REGION_UNREACHABLE;
    char error[CURL_ERROR_SIZE] = "";
    long status = 0;

    if (result == CURLE_OPERATION_TIMEDOUT && transfer->is_begun &&
        transfer->begun_ms > client->unanswered_ms) {
        client->unanswered_ms = transfer->begun_ms;
    }
    (void)curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    if (transfer->is_over_limit || result == CURLE_FILESIZE_EXCEEDED) {
        (void)snprintf(error, sizeof(error), "the response is too large");
    } else if (transfer->is_shunned) {
        (void)snprintf(error, sizeof(error),
                       "the node at %.100s was removed from its region. If it is a member again, "
                       "run `redoubt region add`",
                       transfer->route.host);
    } else if (result != CURLE_OK) {
        (void)snprintf(error, sizeof(error), "%s",
                       transfer->error[0] != '\0' ? transfer->error : curl_easy_strerror(result));
    } else if (status >= 100 && status <= 999) {
        code = OK;
    } else {
        (void)snprintf(error, sizeof(error), "the response is not HTTP");
    }
    if ((status == 503 || (call->is_forward && peer_call_relays(call, "HTTP/1.1 503 "))) &&
        transfer->turn.tried > 0) {
        /* A node that answers 503 may refuse every request, for example because it is sealed. The
         * next call to its region therefore tries another node first. */
        transfer->turn.tried++;
        peer_regions_prefer(client->regions, call->region, &transfer->turn);
    }
    if (code == OK && status == PEER_STATUS_REPLACED) {
        note_replacement(client, call);
    }
    if (code == OK && status != 503) {
        peer_watch_note_answer(&client->watch, transfer);
    }
    transfer_give_back(client, transfer);
    call_complete(client, call, code, is_unsent, code == OK ? (int)status : 0, error);
}

/* Nobody but us has it, until then or the end of its time. */
void transfer_keep(struct peer_client *client, struct transfer *transfer, enum transfer_hold hold,
                   uint64_t wait_ms) {
    uint64_t until_ms = world_mono_ms(world_system()) + wait_ms;

    transfer->hold = hold;
    transfer->hold_until_ms = until_ms < transfer->deadline_ms ? until_ms : transfer->deadline_ms;
    client->n_held++;
    transfer_enlist(client, transfer);
}

/* The region has another address, and no part of the request can be on the other side. */
static bool find_next_route(struct peer_client *client, struct transfer *transfer) {
    return !transfer->is_begun && transfer->call->node == 0 && !transfer->call->is_pinned &&
           find_route(client, transfer);
}

/* To its route, or the next one whose name has an address. It may wait for the first name's so
 * long, which holds up nobody else. */
static void transfer_connect(struct peer_client *client, struct transfer *transfer,
                             uint64_t wait_ms) {
    struct resolved addresses;
    struct err err = {.message = "no name server answers"};
    enum errc code;

    while ((code = resolver_ask(transfer->route.host, LIMIT_PEER_CONNECT_MS, &addresses, &err)) !=
           OK) {
        if (code == ERR_BUSY && wait_ms > 0) {
            transfer_keep(client, transfer, HOLD_NAME, wait_ms);
            return;
        }
        (void)snprintf(transfer->error, sizeof(transfer->error), "%.*s: %.*s", LIMIT_LOG_FIELD / 2,
                       transfer->route.host, LIMIT_LOG_FIELD / 2 - 3, err.message);
        if (!find_next_route(client, transfer)) {
            transfer_finish(client, transfer, CURLE_COULDNT_RESOLVE_HOST);
            return;
        }
        wait_ms = LIMIT_PEER_CONNECT_MS;
    }
    if (world_mono_ms(world_system()) >= transfer->deadline_ms) {
        transfer_finish(client, transfer, CURLE_OPERATION_TIMEDOUT);
    } else if (!transfer_route(client, transfer, &addresses) || !transfer_start(client, transfer)) {
        struct peer_call *call = transfer->call;
        transfer_give_back(client, transfer);
        call_complete(client, call, ERR_BUSY, true, 0, "the transfer cannot be set up");
    }
}

void transfer_go(struct peer_client *client, struct transfer *transfer) {
    struct peer_call *call = transfer->call;

    if (find_route(client, transfer)) {
        transfer_connect(client, transfer, LIMIT_PEER_CONNECT_MS);
        return;
    }
    transfer_give_back(client, transfer);
    call_complete(client, call, ERR_REGION_UNREACHABLE, true, 0,
                  call->node != 0 ? "the node is not known" : "the region is no longer a peer");
}

/* ---- Starting and ending transfers ---- */

/* True: it goes by another way, or comes back from it. */
static bool call_takes_detour(struct peer_client *client, struct peer_call *call) {
    if (call->is_answered) {
        call_complete(client, call, call->code, false, call->status, NULL);
        return true;
    }
    return call->node == 0 && client->detour != NULL && client->detour(client->detour_arg, call);
}

static void call_start(struct peer_client *client, struct peer_call *call) {
    struct transfer *transfer;

    if (call_takes_detour(client, call)) {
        return;
    }
    const char *refusal = atomic_load(&call->is_cancelled)
                              ? "cancelled"
                              : clone_gate_refusal(&client->gate, client->regions, call);

    if (refusal != NULL) {
        call_complete(client, call, ERR_REGION_UNREACHABLE, true, 0, refusal);
        return;
    }
    transfer = transfer_take(client);
    if (transfer == NULL) {
        call_complete(client, call, ERR_BUSY, true, 0, "no memory for another transfer");
        return;
    }
    if (!transfer_set_call(transfer, call) ||
        !peer_pools_assign(&client->pools, transfer, client->active, client->n_active)) {
        transfer_give_back(client, transfer);
        call_complete(client, call, ERR_BUSY, true, 0, "the transfer cannot be set up");
        return;
    }
    transfer_depart(client, transfer);
}

static void transfer_end(struct peer_client *client, struct transfer *transfer, CURLcode result) {
    (void)transfer_detach(client, transfer);
    if (transfer_repeat(transfer, result) ||
        (result != CURLE_OK && !transfer->is_refused && find_next_route(client, transfer))) {
        transfer_connect(client, transfer, LIMIT_PEER_CONNECT_MS);
        return;
    }
    if (result == CURLE_OK && transfer->turn.tried > 0) {
        peer_regions_prefer(client->regions, transfer->call->region, &transfer->turn);
    }
    if (!transfer_meets_fault(client, transfer, result)) {
        transfer_finish(client, transfer, result);
    }
}

/* What waits for a name goes on when the resolver has news, or when it has waited for long enough.
 * The order is as above. */
static void meet_names(struct peer_client *client) {
    const bool has_news = atomic_exchange(&client->has_names, false);
    const uint64_t now_ms = world_mono_ms(world_system());

    for (size_t i = client->n_held > 0 ? client->n_active : 0; i > 0; i--) {
        struct transfer *transfer = client->active[i - 1];
        const uint64_t until_ms = transfer->hold_until_ms;
        if (transfer->hold == HOLD_NAME && (has_news || now_ms >= until_ms)) {
            (void)transfer_detach(client, transfer);
            transfer_connect(client, transfer, until_ms > now_ms ? until_ms - now_ms : 0);
        }
    }
}

static void take_identity(struct peer_client *client) {
    struct peer_identity *fresh = atomic_exchange(&client->fresh, NULL);

    if (fresh != NULL) {
        peer_identity_free(client->identity);
        client->identity = fresh;
        client->identity_number++;
    }
}

static void start_calls(struct peer_client *client) {
    struct message *message = mailbox_drain(client->box);

    take_identity(client);

    while (message != NULL) {
        struct peer_call *call = CONTAINER_OF(message, struct peer_call, message);
        message = message->next;
        call_start(client, call);
    }
}

static void end_transfers(struct peer_client *client) {
    CURLMsg *message;
    int left;

    while ((message = curl_multi_info_read(client->multi, &left)) != NULL) {
        char *private = NULL;
        CURLcode result = message->data.result;
        if (message->msg != CURLMSG_DONE) {
            continue;
        }
        CHECK(curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &private) == CURLE_OK);
        transfer_end(client, (struct transfer *)(void *)private, result);
    }
}

static void transfer_cancel(struct peer_client *client, struct transfer *transfer,
                            const char *why) {
    struct peer_call *call = transfer_detach(client, transfer);
    bool is_unsent = !transfer->is_begun;

    transfer_give_back(client, transfer);
    call_complete(client, call, ERR_REGION_UNREACHABLE, is_unsent, 0, why);
}

/* Behind end_transfers: what has been answered is. The last one takes the place of one that is
 * taken off. */
static void cancel_some(struct peer_client *client) {
    if (!atomic_exchange(&client->has_cancelled, false)) {
        return;
    }
    for (size_t i = client->n_active; i > 0; i--) {
        struct transfer *transfer = client->active[i - 1];
        if (atomic_load(&transfer->call->is_cancelled)) {
            transfer_cancel(client, transfer, "cancelled");
        }
    }
}

/* A request that has not left yet goes to the next node. Any other one may have arrived. */
static void transfer_give_up(void *arg, struct transfer *transfer) {
    (void)snprintf(transfer->error, sizeof(transfer->error), "the node has stopped answering");
    transfer_end(arg, transfer, CURLE_OPERATION_TIMEDOUT);
}

/* Everything that is admitted ends here; nobody can push any more. */
static void cancel_all(struct peer_client *client) {
    struct message *message = mailbox_drain(client->box);

    while (message != NULL) {
        struct peer_call *call = CONTAINER_OF(message, struct peer_call, message);
        message = message->next;
        call_complete(client, call, ERR_REGION_UNREACHABLE, true, 0, "this node is stopping");
    }
    while (client->n_active > 0) {
        transfer_cancel(client, client->active[client->n_active - 1], "this node is stopping");
    }
    if (client->tick != NULL) {
        client->tick(client->tick_arg, NULL);
    }
}

/* ---- The thread ---- */

static void run_ticker(struct peer_client *client) {
    uint64_t now_ms = world_mono_ms(world_system());
    unsigned wait_ms = WAIT_MAX_MS;
    bool woken = atomic_exchange(&client->woken, false);

    if (client->tick != NULL && (woken || now_ms >= client->tick_due_ms)) {
        client->tick(client->tick_arg, &wait_ms);
        client->tick_due_ms = world_mono_ms(world_system()) + wait_ms;
    }
}

static int next_wait_ms(struct peer_client *client, uint64_t due_ms) {
    const uint64_t now_ms = world_mono_ms(world_system());

    due_ms = due_ms < now_ms + WAIT_MAX_MS ? due_ms : now_ms + WAIT_MAX_MS;
    atomic_store_explicit(&client->turn_ms, due_ms, memory_order_relaxed);
    if (atomic_load(&client->woken)) {
        return 0; /* the eventfd of that wake may be drained already */
    }
    if (client->tick != NULL && client->tick_due_ms < due_ms) {
        due_ms = client->tick_due_ms;
    }
    for (size_t i = 0; client->n_held > 0 && i < client->n_active; i++) {
        const struct transfer *transfer = client->active[i];
        if (transfer->hold != HOLD_NONE && transfer->hold_until_ms < due_ms) {
            due_ms = transfer->hold_until_ms;
        }
    }
    return due_ms <= now_ms ? 0 : (int)(due_ms - now_ms);
}

static void wait_for_events(struct peer_client *client, uint64_t due_ms) {
    struct curl_waitfd box = {.fd = mailbox_fd(client->box), .events = CURL_WAIT_POLLIN};
    CURLMcode code = curl_multi_poll(client->multi, &box, 1, next_wait_ms(client, due_ms), NULL);

    if (code != CURLM_OK) {
        /* Memory is out, most likely. Breathe, so that the loop does not spin. */
        struct pollfd fd = {.fd = mailbox_fd(client->box), .events = POLLIN};
        LOG_ERROR("peer_client.poll", F_STR("error", curl_multi_strerror(code)));
        (void)poll(&fd, 1, 10);
    }
}

static void *run(void *arg) {
    struct peer_client *client = arg;

    while (!atomic_load(&client->stopping)) {
        int running;
        CURLMcode code;
        /* The ticker before the mailbox: what it sends leaves in this round. */
        run_ticker(client);
        start_calls(client);
        peer_pools_adjust(&client->pools, client->active, client->n_active);
        code = curl_multi_perform(client->multi, &running);
        if (code != CURLM_OK) {
            LOG_ERROR("peer_client.perform", F_STR("error", curl_multi_strerror(code)));
        }
        end_transfers(client);
        cancel_some(client);
        transfers_meet_faults(client);
        meet_names(client);
        wait_for_events(client, peer_watch_run(&client->watch, client->active, client->n_active,
                                               transfer_give_up, client));
    }
    cancel_all(client);
    return NULL;
}

/* ---- Construction ---- */

static void on_names(void *arg) {
    struct peer_client *client = arg;

    if (!atomic_exchange(&client->has_names, true)) {
        mailbox_wake(client->box);
    }
}

static enum errc client_init(struct peer_client *client, const struct peer_client_options *options,
                             struct err *err) {
    enum errc code;

    client->watch.client = client;
    client->faults = options->faults;
    client->keyring = options->keyring;
    client->own_node = options->own_node;
    client->gate.is_closed = options->may_be_clone;
    client->gate.query_path = options->clone_check_path;
    client->box = mailbox_new(LIMIT_PEER_CALLS);
    client->multi = curl_multi_init();
    if (client->box == NULL || client->multi == NULL ||
        !peer_pools_init(&client->pools, client->multi, options->one_connection) ||
        curl_multi_setopt(client->multi, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING) != CURLM_OK) {
        return err_default(err, ERR_NO_MEMORY);
    }
    client->watcher = (struct resolver_watcher){.changed_cb = on_names, .arg = client};
    resolver_watch(&client->watcher);
    code = peer_identity_read(&options->tls, client->routes.own_region, &client->identity, err);
    client->identity_number = 1;
    return code == OK ? peer_regions_new(options->peers, options->n_peers, &client->regions, err)
                      : code;
}

static void client_free(struct peer_client *client) {
    resolver_unwatch(&client->watcher);
    while (client->idle != NULL) {
        transfer_free(transfer_take(client));
    }
    if (client->multi != NULL) {
        CHECK(curl_multi_cleanup(client->multi) == CURLM_OK);
    }
    peer_pools_fini(&client->pools);
    routes_fini(&client->routes);
    peer_regions_free(client->regions);
    mailbox_free(client->box);
    peer_identity_free(client->identity);
    peer_identity_free(atomic_load(&client->fresh));
    free(client);
}

enum errc peer_client_new(const struct peer_client_options *options, struct peer_client **ret,
                          struct err *err) {
    struct peer_client *client;
    CURLcode curl_code;
    enum errc code;

    CHECK(options->tls.ca_path != NULL && options->tls.cert_path != NULL &&
          options->tls.key_path != NULL);
    curl_code = curl_library_setup();
    if (curl_code != CURLE_OK) {
        return err_set(err, ERR_NO_MEMORY, "libcurl: %s", curl_easy_strerror(curl_code));
    }
    client = calloc(1, sizeof(*client));
    if (client == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = routes_init(&client->routes, options->own_region, err);
    if (code != OK) {
        free(client);
        return code;
    }
    code = client_init(client, options, err);
    if (code != OK) {
        client_free(client);
        return code;
    }
    *ret = client;
    return OK;
}

void peer_client_set_ticker(struct peer_client *client,
                            void (*tick)(void *arg, unsigned *ret_wait_ms), void *arg) {
    CHECK(!client->started);
    client->tick = tick;
    client->tick_arg = arg;
}

void peer_client_set_detour(struct peer_client *client,
                            bool (*take)(void *arg, struct peer_call *call), void *arg) {
    CHECK(!client->started);
    client->detour = take;
    client->detour_arg = arg;
}

void peer_client_on_replacement(struct peer_client *client,
                                void (*replaced_cb)(void *arg, uint64_t generation), void *arg) {
    CHECK(!client->started);
    client->replaced_cb = replaced_cb;
    client->replaced_arg = arg;
}

void peer_client_give_back(struct peer_client *client, struct peer_call *call) {
    call->is_answered = true;
    mailbox_push_reply(client->box, &call->message);
}

enum errc peer_client_start(struct peer_client *client, struct err *err) {
    sigset_t all, before;
    int failed;

    CHECK(!client->started);
    /* Signals are for the main thread; a socket that breaks under curl must not raise SIGPIPE. */
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    failed = pthread_create(&client->thread, NULL, run, client);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (failed != 0) {
        return err_set(err, ERR_UNAVAILABLE, "cannot start the thread for calls to peers: %s",
                       strerror(failed));
    }
    (void)pthread_setname_np(client->thread, "peers");
    client->started = true;
    return OK;
}

void peer_client_close(struct peer_client *client) {
    if (client == NULL || client->closed) {
        return;
    }
    client->closed = true;
    mailbox_close(client->box);
    atomic_store(&client->stopping, true);
    if (client->started) {
        mailbox_wake(client->box);
        CHECK(pthread_join(client->thread, NULL) == 0);
    } else {
        cancel_all(client);
    }
}

void peer_client_stop(struct peer_client *client) {
    if (client != NULL) {
        peer_client_close(client);
        client_free(client);
    }
}

/* ---- Other threads ---- */

bool peer_client_is_overloaded(const struct peer_client *client) {
    return atomic_load(&client->n_calls) >= LIMIT_PEER_CALLS_FORWARDED;
}

uint64_t peer_client_stalled_ms(const struct peer_client *client) {
    const uint64_t turn_ms = atomic_load_explicit(&client->turn_ms, memory_order_relaxed);
    const uint64_t now_ms = world_mono_ms(world_system());

    return turn_ms != 0 && now_ms > turn_ms ? now_ms - turn_ms : 0;
}

enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    struct route route;
    enum errc code;

    CHECK(call->done_cb != NULL && call->path != NULL && call->path[0] == '/' &&
          call->content_type != NULL);
    if (call->node != 0 ? !routes_to_node(&client->routes, call->node, &route)
                        : !(call->may_be_to_witness ? peer_regions_can_call : peer_regions_know)(
                              client->regions, call->region)) {
        return ERR_INVALID_PARAMETER;
    }
    if (atomic_fetch_add(&client->n_calls, 1) >=
        (call->is_forward ? LIMIT_PEER_CALLS_FORWARDED : LIMIT_PEER_CALLS)) {
        (void)atomic_fetch_sub(&client->n_calls, 1);
        return ERR_BUSY;
    }
    node_proof_write(
        call->node != 0 ? client->keyring : NULL,
        &(struct proven_call){client->own_node, call->path, strlen(call->path), &call->body},
        call->proof);
    metric_add(METRIC_PEER_CALLS, 1); /* the call may be over before the push returns */
    code = mailbox_push(client->box, &call->message);
    if (code != OK) {
        metric_add(METRIC_PEER_CALLS, -1);
        (void)atomic_fetch_sub(&client->n_calls, 1);
    }
    return code;
}

void peer_client_cancel(struct peer_client *client, struct peer_call *call) {
    atomic_store(&call->is_cancelled, true);
    if (!atomic_exchange(&client->has_cancelled, true)) {
        mailbox_wake(client->box);
    }
}

void peer_client_wake(struct peer_client *client) {
    /* One write for many wakes: the flag is taken back before the ticker runs. */
    if (!atomic_exchange(&client->woken, true)) {
        mailbox_wake(client->box);
    }
}

struct peer_regions *peer_client_regions(struct peer_client *client) {
    return client->regions;
}

bool peer_client_knows(const struct peer_client *client, const char *region) {
    return peer_regions_know(client->regions, region);
}

bool peer_client_is_paused(const struct peer_client *client, const char *region) {
    return peer_regions_is_paused(client->regions, region);
}

void peer_client_set_node(struct peer_client *client, uint64_t node, const char *address) {
    if (!routes_set_node(&client->routes, node, address)) {
        LOG_WARN(
            "peer_client.node", F_NODE("node", node), F_STR("address", address),
            F_STR("detail", "the node has no valid peer address, or there are too many nodes"));
    }
}

void peer_client_reload(struct peer_client *client, const struct tls_files *files) {
    struct peer_identity *identity = NULL;
    struct err err;

    if (peer_identity_read(files, client->routes.own_region, &identity, &err) != OK) {
        LOG_ERROR("peer_client.certificate_kept", F_STR("path", files->cert_path),
                  F_STR("error", err.message));
        return;
    }
    peer_identity_free(atomic_exchange(&client->fresh, identity));
    atomic_store(&client->reloaded_ms, world_mono_ms(world_system()));
}

#include "api/peer/duplicate_endpoint.h"

#include "api/response.h"
#include "api/waiter.h"
#include "base/log.h"
#include "model/json_struct.h"
#include "storage/lives.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define SELF struct duplicate_query
static const struct json_member query_members[] = {
    {"node", MEMBER_ID, NEEDED(node)},     {"process", MEMBER_ID, NEEDED(process)},
    {"life", MEMBER_ID, AT(life)},         {"stopping", MEMBER_FLAG, AT(is_stopping)},
    {"address", MEMBER_TEXT, AT(address)},
};
static const struct json_struct duplicate_query_json = JSON_STRUCT(query_members);
#undef SELF

#define SELF struct duplicate_answer
static const struct json_member answer_members[] = {
    {"original", MEMBER_BOOL, AT(is_original)},
    {"copy", MEMBER_BOOL, AT(is_copy)},
    {"overtaken", MEMBER_BOOL, AT(is_overtaken)},
};
static const struct json_struct duplicate_answer_json = JSON_STRUCT(answer_members);
#undef SELF

struct peer_call *duplicate_call_new(const char *region, const char *path,
                                     const struct duplicate_query *query) {
    struct peer_call *call = peer_call_to(region, path, "application/json");

    if (call != NULL) {
        json_struct_write(&call->body, &duplicate_query_json, query);
        call->timeout_ms = LIMIT_PEER_CONNECT_MS;
        call->is_probe = call->may_be_to_witness = true;
    }
    return call;
}

struct duplicate_answer duplicate_answer_of(const struct peer_call *call) {
    struct duplicate_answer answer;
    struct err err;

    if (!peer_call_has_succeeded(call) ||
        json_struct_read(&duplicate_answer_json, call->response.data, call->response.len, &answer,
                         &err) != OK) {
        return (struct duplicate_answer){.is_copy = false};
    }
    return answer;
}

/* This state outlasts a restart of the server within its process. */
static struct {
    pthread_mutex_t lock;
    uint64_t id;
    char copy_address[DUPLICATE_ADDRESS];
    uint64_t notice_until_ms; /* monotonic */
} process = {.lock = PTHREAD_MUTEX_INITIALIZER};

uint64_t duplicate_process_id(void) {
    CHECK(pthread_mutex_lock(&process.lock) == 0);
    while (process.id == 0) {
        world_random(world_system(), &process.id, sizeof(process.id));
    }
    CHECK(pthread_mutex_unlock(&process.lock) == 0);
    return process.id;
}

void duplicate_read_last(char out[DUPLICATE_ADDRESS]) {
    CHECK(pthread_mutex_lock(&process.lock) == 0);
    (void)snprintf(out, DUPLICATE_ADDRESS, "%s",
                   world_mono_ms(world_system()) < process.notice_until_ms ? process.copy_address
                                                                           : "");
    CHECK(pthread_mutex_unlock(&process.lock) == 0);
}

static void log_copy(const char *region, const struct duplicate_query *query) {
    LOG_WARN("node.copy_stopped", F_STR("region", region), F_STR("address", query->address),
             F_STR("detail", "a clone of a node has started, and stops itself"));
}

/* Answers a malformed request, and returns false for it. */
static bool read_query(struct exchange *exchange, struct duplicate_query *ret) {
    const struct buf *body = &exchange_request(exchange)->body;
    struct err err;

    if (body->len > LIMIT_HTTP_HEAD ||
        json_struct_read(&duplicate_query_json, body->data, body->len, ret, &err) != OK ||
        ret->address[strspn(ret->address, "0123456789abcdef.:")] != '\0') {
        response_send_text(exchange, 400, "the query is malformed");
        return false;
    }
    return true;
}

static void send_answer(struct exchange *exchange, const struct duplicate_answer *answer) {
    AUTO(buf_fini) struct buf body;

    buf_init(&body, LIMIT_HTTP_HEAD);
    json_struct_write(&body, &duplicate_answer_json, answer);
    if (body.failed) {
        response_send_no_memory(exchange);
    } else {
        response_send_raw(exchange, body.data, body.len);
    }
}

/* --- at the region's address --- */

/* The receiver never stops itself, because the query may be a delayed one from before its own
 * restart. Only the sender knows that both processes are running. */
void duplicate_check_handle(struct exchange *exchange, const struct service *service) {
    struct duplicate_query query;
    struct node_status status;

    if (!read_query(exchange, &query)) {
        return;
    }
    node_status(service->node, &status);
    const bool is_original = query.process == duplicate_process_id();
    const bool is_copy = query.node == status.id && !is_original;

    if (is_copy && query.is_stopping) {
        if (query.address[0] == '\0') { /* the clone itself has called */
            exchange_client(exchange, query.address, sizeof(query.address));
        }
        log_copy(service->region, &query);
        CHECK(pthread_mutex_lock(&process.lock) == 0);
        memcpy(process.copy_address, query.address, sizeof(query.address));
        process.notice_until_ms =
            world_mono_ms(world_system()) + DUPLICATE_NOTICE_MINUTES * UINT64_C(60000);
        CHECK(pthread_mutex_unlock(&process.lock) == 0);
        scheduler_wake(service->scheduler, JOB_DUPLICATES, NULL);
    }
    send_answer(exchange,
                &(struct duplicate_answer){.is_original = is_original, .is_copy = is_copy});
}

/* --- at the peer --- */

struct relay {
    struct waiter waiter; /* must be the first member */
    char region[LIMIT_REGION_NAME + 1];
    struct duplicate_query query;
    struct peer_call *call;
};

static bool is_overtaken(const struct relay *relay) {
    struct view *view = view_new(relay->waiter.service->engine);
    Redoubt__Contact *contact = NULL;
    const bool is_former = view != NULL && relay->query.life != 0 &&
                           view_contact(view, relay->region, &contact) == OK && contact != NULL &&
                           lives_is_overtaken(contact, relay->query.life);

    redoubt__contact__free_unpacked(contact, NULL);
    view_free(view);
    return is_former;
}

static void relay_resume(struct waiter *waiter) {
    const struct relay *relay = CONTAINER_OF(waiter, struct relay, waiter);
    struct duplicate_answer answer = duplicate_answer_of(relay->call);

    if (answer.is_copy && relay->query.is_stopping) {
        log_copy(relay->region, &relay->query);
    }
    answer.is_overtaken = is_overtaken(relay);
    send_answer(waiter_end(waiter), &answer);
}

static void relay_fini(struct waiter *waiter) {
    peer_call_free(CONTAINER_OF(waiter, struct relay, waiter)->call);
}

static void relay_begin(struct waiter *waiter) {
    struct relay *relay = CONTAINER_OF(waiter, struct relay, waiter);
    struct peer_call *call = duplicate_call_new(relay->region, DUPLICATE_CHECK_PATH, &relay->query);

    relay->call = call;
    if (call == NULL) {
        response_send_no_memory(waiter_end(waiter));
        return;
    }
    call->address = 1; /* an administrator's address counts before one that a copy has announced */
    waiter_call(waiter, call);
}

void duplicate_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = relay_resume,
                                            .overdue = waiter_give_up,
                                            .fini = relay_fini,
                                            .limit_ms = LIMIT_REQUEST_MS,
                                            .event = "peer.duplicate"};
    struct duplicate_query query;
    struct relay *relay =
        read_query(exchange, &query) ? waiter_new(sizeof(*relay), &kind, exchange, service) : NULL;

    if (relay != NULL) {
        relay->query = query;
        exchange_client(exchange, relay->query.address, sizeof(relay->query.address));
        (void)snprintf(relay->region, sizeof(relay->region), "%s", exchange_peer_region(exchange));
        waiter_start(&relay->waiter, relay_begin);
    }
}

#include "rotation/event_hook.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/mailbox.h"
#include "base/metrics.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct hook_event {
    struct message message;
    size_t len;
    char json[];
};

struct event_hook {
    struct webhook *webhook; /* owned */
    struct mailbox *events;
    struct mailbox *bell; /* without letters: rung at the end */
    atomic_bool is_stopping;
    atomic_bool is_full; /* and the log has it */
    pthread_t thread;
};

/* ---- The thread ---- */

static void drop(struct hook_event *event, const char *reason) {
    LOG_WARN("rotation.event_dropped", F_STR("reason", reason));
    metric_add_at(METRIC_ROTATION_HOOK, METRIC_OUTCOME_FAILED, 1);
    free(event);
}

/* Until it is taken, or was refused too often. */
static void send_event(struct event_hook *hook, struct hook_event *event) {
    const struct webhook_message message = {.body = event->json,
                                            .len = event->len,
                                            .timeout_ms = LIMIT_EVENT_HOOK_MS,
                                            .is_cancelled = &hook->is_stopping};
    struct pollfd bell = {.fd = mailbox_fd(hook->bell), .events = POLLIN};
    int rest_ms = LIMIT_EVENT_HOOK_RETRY_MS_MIN;
    struct err err;

    for (unsigned tries = 1; webhook_post(hook->webhook, &message, &err) != OK; tries++) {
        LOG_DEBUG("rotation.event", F_STR("error", err.message));
        if (tries == LIMIT_EVENT_HOOK_TRIES || atomic_load(&hook->is_stopping)) {
            drop(event, err.message);
            return;
        }
        (void)poll(&bell, 1, rest_ms);
        rest_ms = 2 * rest_ms < LIMIT_EVENT_HOOK_RETRY_MS_MAX ? 2 * rest_ms
                                                              : LIMIT_EVENT_HOOK_RETRY_MS_MAX;
    }
    metric_add_at(METRIC_ROTATION_HOOK, METRIC_OUTCOME_OK, 1);
    free(event);
}

static void send_events(struct event_hook *hook) {
    struct message *message = mailbox_drain(hook->events);

    atomic_store(&hook->is_full, false);
    while (message != NULL) {
        struct hook_event *event = CONTAINER_OF(message, struct hook_event, message);
        message = message->next;
        if (atomic_load(&hook->is_stopping)) {
            drop(event, "this node is shutting down");
        } else {
            send_event(hook, event);
        }
    }
}

static void *run(void *arg) {
    struct event_hook *hook = arg;
    struct pollfd boxes[] = {{.fd = mailbox_fd(hook->events), .events = POLLIN},
                             {.fd = mailbox_fd(hook->bell), .events = POLLIN}};

    while (!atomic_load(&hook->is_stopping)) {
        (void)poll(boxes, ARRAY_LEN(boxes), -1);
        send_events(hook);
    }
    return NULL;
}

/* ---- The others' ---- */

static void release(struct event_hook *hook) {
    mailbox_free(hook->events);
    mailbox_free(hook->bell);
    free(hook);
}

struct event_hook *event_hook_new(struct webhook *webhook) {
    struct event_hook *hook = calloc(1, sizeof(*hook));

    if (hook == NULL) {
        return NULL;
    }
    hook->webhook = webhook;
    hook->events = mailbox_new(LIMIT_EVENT_HOOK_WAITING);
    hook->bell = mailbox_new(1);
    if (hook->events == NULL || hook->bell == NULL ||
        pthread_create(&hook->thread, NULL, run, hook) != 0) {
        release(hook);
        return NULL;
    }
    (void)pthread_setname_np(hook->thread, "rotation-events");
    return hook;
}

void event_hook_free(struct event_hook *hook) {
    if (hook == NULL) {
        return;
    }
    atomic_store(&hook->is_stopping, true);
    mailbox_wake(hook->bell);
    CHECK(pthread_join(hook->thread, NULL) == 0);
    send_events(hook); /* drops what came last */
    webhook_free(hook->webhook);
    release(hook);
}

void event_hook_tell(struct event_hook *hook, const void *json, size_t len) {
    struct hook_event *event = hook != NULL ? malloc(sizeof(*event) + len) : NULL;

    if (event == NULL) {
        return;
    }
    event->len = len;
    memcpy(event->json, json, len);
    if (mailbox_push(hook->events, &event->message) != OK) {
        free(event);
        metric_add_at(METRIC_ROTATION_HOOK, METRIC_OUTCOME_FAILED, 1);
        if (!atomic_exchange(&hook->is_full, true)) {
            LOG_WARN("rotation.events_dropped",
                     F_STR("reason", "too many events are queued for the webhook"));
        }
    }
}

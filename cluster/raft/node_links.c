/* What a node sends to the others of its region, where that may fail on purpose (link_faults.h). */
#include "cluster/raft/node_internal.h"

#include <stdlib.h>
#include <string.h>

/* A message that takes its time. */
struct late {
    struct late *next;
    uint64_t due_ms;
    uint64_t to;
    size_t len;
    uint8_t data[];
};

static void on_due(uv_timer_t *timer);

static void wait_for_first(struct node *node) {
    const uint64_t now_ms = node_now(node);

    if (node->late != NULL) {
        const uint64_t due_ms = node->late->due_ms;
        CHECK(uv_timer_start(&node->late_timer, on_due, due_ms > now_ms ? due_ms - now_ms : 0, 0) ==
              0);
    }
}

/* What is full loses the message, as the queues of the transport do. Those that are due at the same
 * time stay in order. */
static void keep(struct node *node, uint64_t to, struct core_bytes message, unsigned delay_ms) {
    struct late *late = node->late_bytes + message.len <= LIMIT_TRANSPORT_QUEUE
                            ? malloc(sizeof(*late) + message.len)
                            : NULL;
    struct late **place = &node->late;

    if (late == NULL) {
        return;
    }
    late->due_ms = node_now(node) + delay_ms;
    late->to = to;
    late->len = message.len;
    memcpy(late->data, message.data, message.len);
    while (*place != NULL && (*place)->due_ms <= late->due_ms) {
        place = &(*place)->next;
    }
    late->next = *place;
    *place = late;
    node->late_bytes += message.len;
    wait_for_first(node);
}

static struct late *take_first(struct node *node) {
    struct late *late = node->late;

    node->late = late->next;
    node->late_bytes -= late->len;
    return late;
}

static void on_due(uv_timer_t *timer) {
    struct node *node = timer->data;

    while (node->late != NULL && node->late->due_ms <= node_now(node)) {
        struct late *late = take_first(node);
        if (!link_faults_find(node->options.faults, node->region, late->to).to.is_cut) {
            (void)transport_send(node->transport, late->to,
                                 (struct core_bytes){.data = late->data, .len = late->len});
        }
        free(late);
    }
    wait_for_first(node);
}

void node_send(struct node *node, uint64_t to, struct core_bytes message) {
    struct link_faults *faults = node->options.faults;
    const struct link link = link_faults_find(faults, node->region, to);

    if (node->transport == NULL || node_is_outdated(node) || link_faults_wait_ms(faults) > 0 ||
        link_faults_lose(faults, &link.to)) {
        return; /* Raft sends again */
    }
    if (link.to.delay_ms > 0) {
        keep(node, to, message, link.to.delay_ms);
    } else {
        (void)transport_send(node->transport, to, message);
    }
}

void node_send_place(struct node *node, uint64_t to, uint64_t member, const char *address) {
    struct link_faults *faults = node->options.faults;
    const struct link link = link_faults_find(faults, node->region, to);

    if (link_faults_wait_ms(faults) == 0 && !link_faults_lose(faults, &link.to)) {
        (void)transport_send_place(node->transport, to, member, address); /* told again */
    }
}

void node_send_report(struct node *node, uint64_t to, struct frame_report *report) {
    struct link_faults *faults = node->options.faults;
    const struct link link = link_faults_find(faults, node->region, to);

    if (link_faults_wait_ms(faults) == 0 && !link_faults_lose(faults, &link.to)) {
        (void)transport_send_report(node->transport, to, report); /* told again */
    }
}

void node_send_heartbeat(struct node *node, uint64_t to, struct core_bytes command) {
    struct link_faults *faults = node->options.faults;
    const struct link link = link_faults_find(faults, node->region, to);

    if (node->transport != NULL && link_faults_wait_ms(faults) == 0 &&
        !link_faults_lose(faults, &link.to)) {
        transport_send_heartbeat(node->transport, to, command);
    }
}

void node_links_open(struct node *node) {
    CHECK(uv_timer_init(&node->loop, &node->late_timer) == 0);
    node->late_timer.data = node;
}

void node_links_close(struct node *node) {
    uv_close((uv_handle_t *)&node->late_timer, NULL);
    while (node->late != NULL) {
        free(take_first(node));
    }
}

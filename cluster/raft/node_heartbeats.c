/* Keeps the heartbeats of other regions out of an idle region's log (cluster/REGION.md,
 * "Heartbeats").
 *
 * The leader rehearses a heartbeat's command. If the command changes only soft fields
 * (storage/soft_state.h), the leader answers with that result and defers the command. All deferred
 * commands go in front of the next entry, so every other command meets the same state as if they
 * had been committed at once. The followers get copies, and rehearse them too. */
#include "cluster/raft/node_internal.h"

#include "cluster/raft/transport/transport_frame.h"

#include <stdlib.h>

enum {
    DEFERRED_MAX = LIMIT_ENTRY_COMMANDS,
    REPEAT_MS = 1000, /* for a follower that has restarted, or had not applied the last entry yet */
};

static struct proposal *proposal_of(struct message *message) {
    return CONTAINER_OF(message, struct proposal, message);
}

static void share(struct node *node, const struct proposal *heartbeat) {
    for (size_t i = 0; i < node->n_peers; i++) {
        node_send_heartbeat(node, node->peers[i].id,
                            (struct core_bytes){heartbeat->command.data, heartbeat->command.len});
    }
}

/* Removes the deferred commands of this stream, or with 0 of all streams. */
static void drop(struct node *node, uint64_t stream) {
    struct node_heartbeats *heartbeats = &node->heartbeats;
    struct message *message = heartbeats->deferred.first;

    message_list_init(&heartbeats->deferred);
    while (message != NULL) {
        struct proposal *heartbeat = proposal_of(message);

        message = message->next;
        if (stream == 0 || heartbeat->heartbeat_stream == stream) {
            heartbeats->n--;
            heartbeats->bytes -= heartbeat->command.len;
            proposal_free(heartbeat);
        } else {
            message_list_push(&heartbeats->deferred, &heartbeat->message);
        }
    }
}

void node_heartbeats_drop(struct node *node) {
    drop(node, 0);
}

/* With a disk that hangs, a heartbeat must get no answer, so that its sender notices. */
static bool has_sick_disk(const struct node *node) {
    uint8_t flags = node_health_flags(node);

    for (size_t i = 0; i < node->n_peers; i++) {
        flags |= node_now(node) - node->peers[i].reported_ms < REPEAT_MS ? node->peers[i].flags : 0;
    }
    return (flags & (FRAME_IS_AILING | FRAME_IS_DAMAGED)) != 0;
}

/* A follower of release 0.4.0 would see only the committed times, and report a silence. */
static bool may_defer(const struct node *node, const struct proposal *proposal) {
    const struct node_heartbeats *heartbeats = &node->heartbeats;

    return proposal->heartbeat_stream != 0 && proposal->command.len <= FRAME_HEARTBEAT_MAX &&
           heartbeats->n < DEFERRED_MAX && heartbeats->bytes < LIMIT_ENTRY_BYTES / 2 &&
           !heartbeats->is_due && !has_sick_disk(node) && core_is_current_leader(node->core) &&
           !core_is_transferring(node->core) &&
           fsm_applied(node->fsm) == core_last_index(node->core) &&
           (node->transport == NULL || transport_takes_heartbeats(node->transport));
}

/* Returns false if memory runs out. */
static bool keep(struct node *node, const struct proposal *proposal) {
    struct node_heartbeats *heartbeats = &node->heartbeats;
    struct proposal *copy = calloc(1, sizeof(*copy));

    if (copy == NULL) {
        return false;
    }
    *copy = (struct proposal){.type = proposal->type,
                              .heartbeat_stream = proposal->heartbeat_stream,
                              .done_cb = proposal_free};
    buf_init(&copy->command, FRAME_HEARTBEAT_MAX);
    buf_append(&copy->command, proposal->command.data, proposal->command.len);
    if (copy->command.failed) {
        proposal_free(copy);
        return false;
    }
    heartbeats->since_ms = heartbeats->n > 0 ? heartbeats->since_ms : node_now(node);
    drop(node, copy->heartbeat_stream);
    message_list_push(&heartbeats->deferred, &copy->message);
    heartbeats->n++;
    heartbeats->bytes += copy->command.len;
    share(node, copy);
    return true;
}

/* A command without any effect is not kept. It may have been ignored because of a time that only
 * the command before it would commit. */
bool node_heartbeats_defer(struct node *node, struct proposal *proposal) {
    if (!may_defer(node, proposal)) {
        return false;
    }
    Redoubt__Result *result = NULL;
    const enum rehearsal change =
        fsm_rehearse(node->fsm, proposal->command.data, proposal->command.len, &result);

    if (change == REHEARSAL_NEWS || (change == REHEARSAL_SOFT && !keep(node, proposal))) {
        command_result_free(result);
        return false;
    }
    proposal->result = result;
    proposal->index = fsm_applied(node->fsm);
    return true;
}

void node_heartbeats_tick(struct node *node) {
    struct node_heartbeats *heartbeats = &node->heartbeats;
    const uint64_t now_ms = node_now(node);

    heartbeats->is_due = heartbeats->n > 0 && now_ms - heartbeats->since_ms >= LIMIT_DEFERRAL_MS;
    if (now_ms - heartbeats->shared_ms >= REPEAT_MS) {
        heartbeats->shared_ms = now_ms;
        for (struct message *at = heartbeats->deferred.first; at != NULL; at = at->next) {
            share(node, proposal_of(at));
        }
    }
}

void node_heartbeats_hear(struct node *node, uint64_t from, struct core_bytes command) {
    if (from == core_leader_id(node->core) && !node_is_outdated(node) &&
        !engine_is_damaged(node->options.engine)) {
        Redoubt__Result *result = NULL;

        (void)fsm_rehearse(node->fsm, command.data, command.len, &result);
        command_result_free(result);
    }
}

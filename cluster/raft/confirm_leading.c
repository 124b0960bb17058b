#include "cluster/raft/confirm_leading.h"

#include "base/limits.h"
#include "base/thread.h"

/* Runs on the Raft thread. */
static void on_answered(struct ticket *ticket) {
    bell_ring(ticket->arg);
}

enum errc node_confirm_leading(struct node *node, const struct world *world) {
    struct bell answered;
    struct ticket ticket = {.kind = TICKET_READ,
                            .deadline_ms = world_mono_ms(world) + LIMIT_ELECTION_WAIT_MS,
                            .done_cb = on_answered,
                            .arg = &answered};
    enum errc code;

    if (node_read_barrier(node) == OK) {
        return OK;
    }
    bell_init(&answered);
    code = node_ask(node, &ticket);
    if (code == OK) {
        (void)bell_wait(&answered, BELL_FOREVER);
        code = ticket.code;
    }
    bell_fini(&answered);
    return code == OK && !node_is_leader(node) ? ERR_NOT_LEADER : code;
}

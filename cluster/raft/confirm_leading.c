#include "cluster/raft/confirm_leading.h"

#include "base/check.h"
#include "base/limits.h"

#include <errno.h>
#include <semaphore.h>

/* Runs on the Raft thread. */
static void on_answered(struct ticket *ticket) {
    CHECK(sem_post(ticket->arg) == 0);
}

enum errc node_confirm_leading(struct node *node, const struct world *world) {
    sem_t answered;
    struct ticket ticket = {.kind = TICKET_READ,
                            .deadline_ms = world_mono_ms(world) + LIMIT_ELECTION_WAIT_MS,
                            .done_cb = on_answered,
                            .arg = &answered};
    enum errc code;

    if (node_read_barrier(node) == OK) {
        return OK;
    }
    CHECK(sem_init(&answered, 0, 0) == 0);
    code = node_ask(node, &ticket);
    if (code == OK) {
        while (sem_wait(&answered) != 0) {
            CHECK(errno == EINTR);
        }
        code = ticket.code;
    }
    CHECK(sem_destroy(&answered) == 0);
    return code == OK && !node_is_leader(node) ? ERR_NOT_LEADER : code;
}

#include "cluster/raft/decide.h"

#include "base/thread.h"

/* Runs on the Raft thread. */
static void on_decided(struct proposal *proposal) {
    bell_ring(proposal->arg);
}

size_t node_decide_all(struct node *node, struct proposal *const *proposals, size_t n) {
    enum errc code = OK;
    size_t n_tried = 0;
    struct bell decided;

    bell_init(&decided);
    while (code == OK && n_tried < n) {
        struct proposal *proposal = proposals[n_tried++];

        proposal->done_cb = on_decided;
        proposal->arg = &decided;
        code = node_propose(node, proposal);
        if (code != OK) {
            proposal->code = code;
        }
    }
    for (size_t n_taken = n_tried - (code != OK ? 1 : 0); n_taken > 0; n_taken--) {
        (void)bell_wait(&decided, BELL_FOREVER);
    }
    bell_fini(&decided);
    return n_tried;
}

enum errc node_decide(struct node *node, struct proposal *proposal) {
    (void)node_decide_all(node, &proposal, 1);
    return proposal->code;
}

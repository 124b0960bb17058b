/* Asks every node of the regions that share the identities one question, and joins their answers.
 *
 * The first node asks the other nodes of its region, and one node of every other region, which asks
 * the nodes of that region. The operation's reply has a text with the answers, and the text
 * "missing", which names the nodes and regions that did not answer. Commas separate the entries. */
#ifndef API_ADMIN_NODE_SURVEY_H
#define API_ADMIN_NODE_SURVEY_H

#include "api/public_endpoint.h"
#include "api/task.h"

struct node_survey {
    bool asks_all_peers; /* the question also goes to witnesses, and to regions with own identities
                          */
    const char *except; /* lists the regions and the ids of nodes that are not asked; may be NULL */
    struct peer_call *calls[2 * LIMIT_PEERS];
    size_t n;
};

/* Sends `op` with the request `in`, which may be NULL. `survey` must live as long as the task.
 * `via` is the way by which the question has reached this node, or 0 if this node poses it. */
MUSTCHECK enum errc node_survey_ask(struct task *task, struct node_survey *survey, unsigned via,
                                    const struct op *op, const void *in, task_fn *then);
/* Joins `own`, this node's answer, with the `member` of each reply. The results are in the arena.
 */
MUSTCHECK enum errc node_survey_join(struct task *task, const struct node_survey *survey,
                                     const char *member, const char *own, const char **ret,
                                     const char **ret_missing);

/* The peers and witnesses that run Redoubt, in the order of their names. */
struct peer_names {
    char all[LIMIT_PEERS][LIMIT_REGION_NAME + 1];
    size_t n;
};
void peer_names_read(const struct service *service, struct peer_names *ret);

/* Returns a copy of this node's public endpoint in the arena, or NULL if memory runs out. */
const struct public_endpoint *admin_public_endpoint(struct task *task);

#endif

/* Causes and lists the faults of nodes and links, in the dev process. The dev socket (dev_socket.c)
 * and the control API (test/faults.c) both use these functions, on the main thread. No function
 * waits: the caller begins a change, and then polls it until it is in force. */
#ifndef SERVER_DEV_DEV_FAULTS_H
#define SERVER_DEV_DEV_FAULTS_H

#include "server/dev/dev_internal.h"

enum {
    DEV_CHANGE_TEXT = 1024,
    DEV_LINK_TEXT = 2 * DEV_NODE_NAME + 8,
};

/* The nodes that a name such as "us-east-1" or "us-east-1/0" stands for. */
struct dev_target {
    struct dev_region *region;
    struct dev_node *first;
    size_t n;
    bool is_node; /* the name has a node's number */
};
/* ERR_INVALID_PARAMETER: there is no such region or node. */
MUSTCHECK enum errc dev_find_target(struct dev *dev, const char *name, struct dev_target *ret,
                                    struct err *err);
/* Returns "running", "killed", "paused" or "ended". */
const char *dev_node_state(const struct dev_node *node);

/* A fault, or the end of a fault, on its way into force. It owns no memory. */
struct dev_change {
    char message[DEV_CHANGE_TEXT]; /* the result, such as "us-east-1 killed" */
    bool is_done;
    bool is_changed;             /* false if the nodes or links were in that state already */
    const struct dev_node *late; /* a node that has not accepted the new table of links in time */
    struct dev_target target;    /* the nodes of kill, start, pause and resume; else `n` is 0 */

    /* The remaining members are private. */
    const struct node_verb *verb; /* NULL for a change of links */
    bool is_applied;
    unsigned links_number;
    uint64_t deadline_ms;
};

/* `line` is a request of server/dev/fault.h without its newline, other than `list` and `check`.
 * With `is_check` the line is only validated, and the change is done at once. Returns
 * ERR_INVALID_PARAMETER for a bad line. */
MUSTCHECK enum errc dev_change_begin(struct dev *dev, const char *line, bool is_check,
                                     struct dev_change *ret, struct err *err);
/* Call this until change->is_done. ERR_INVALID_REQUEST: the state of the nodes forbids the change.
 * ERR_OUTCOME_UNKNOWN: a node did not react within DEV_CHANGE_MS. */
MUSTCHECK enum errc dev_change_poll(struct dev *dev, struct dev_change *change, struct err *err);

/* ---- dev_links.c ---- */

/* A link with a fault. If the directions differ, each faulty direction is a link of its own. A
 * direction that the verb `fail` of --test has failed is a further link. */
struct dev_link {
    const char *from, *to;
    bool is_one_way;
    struct link_fault fault;
    const char *failure;             /* the message of `fail`, or NULL */
    char name[DEV_LINK_TEXT];        /* "us-east-1 <-> eu-west-1" */
    char description[DEV_LINK_TEXT]; /* "cut, delay 100 ms" */
};
typedef void dev_link_fn(const struct dev_link *link, void *arg);
void dev_links_each(struct dev *dev, dev_link_fn *visit, void *arg);

/* The two halves of dev_change_begin and dev_change_poll for links. `rest` follows the verb `name`.
 */
MUSTCHECK enum errc dev_links_begin(struct dev *dev, const char *name, const char *rest,
                                    bool is_check, struct dev_change *change, struct err *err);
void dev_links_poll(struct dev *dev, struct dev_change *change);
/* Reads the TIME of the verb "delay", or the PERCENT of the verb "drop", into *ret. */
MUSTCHECK enum errc dev_links_read_value(const char *name, const char *value,
                                         struct link_fault *ret, struct err *err);
/* Clears the faults of all links. A node has the new table once node->told is dev->links_number. */
void dev_links_clear(struct dev *dev);

#endif

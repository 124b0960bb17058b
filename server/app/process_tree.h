/* Tracks the processes that a program has started, so that a restart can end them too. A wrapper
 * such as `sh -c` or `npm start` would otherwise leave the old server on its port.
 *
 * The tree is read from /proc, and stays empty if /proc is missing or belongs to another PID
 * namespace. It misses a daemon that had left both its parent and its process group. */
#ifndef SERVER_APP_PROCESS_TREE_H
#define SERVER_APP_PROCESS_TREE_H

#include <stddef.h>
#include <sys/types.h>

/* A zeroed struct is empty. */
struct process_tree {
    pid_t group;             /* the members of this process group belong to the tree; may be 0 */
    struct process *members; /* owned */
    size_t n_members;
};

/* Adds the descendants of `root` and of the members, and drops the members that have ended. `root`
 * itself is not a member, and is 0 once it has ended. */
void process_tree_update(struct process_tree *tree, pid_t root);
void process_tree_signal(const struct process_tree *tree, int number);
void process_tree_fini(struct process_tree *tree);

#endif

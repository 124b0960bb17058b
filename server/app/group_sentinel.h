/* Tells a signal for our process group from a signal for this process alone, which Linux does not.
 *
 * The sentinel is an idle child in our group, so it receives only the former kind. */
#ifndef SERVER_APP_GROUP_SENTINEL_H
#define SERVER_APP_GROUP_SENTINEL_H

#include <stdbool.h>
#include <sys/types.h>

/* A zeroed struct has no sentinel. */
struct group_sentinel {
    pid_t pid;
    int fd;
};

/* Call this before a secret is read, because the child has a copy of our memory. The child ends
 * with this process. Without a child, every signal counts as one for this process. */
void group_sentinel_start(struct group_sentinel *ret);
/* Call this once for each received signal. Returns true if the sentinel has received it too. */
bool group_sentinel_has_received(const struct group_sentinel *sentinel, int number);
void group_sentinel_stop(struct group_sentinel *sentinel);

#endif

/* What a client library cannot do for a hostile server that has got hold of it. */
#ifndef ROTATION_DATABASE_DATABASE_CONFINE_H
#define ROTATION_DATABASE_DATABASE_CONFINE_H

#include <stdbool.h>

/* Returns false and sets errno if the kernel lacks Landlock, or a filter forbids its calls. */
bool database_can_confine(void);

/* From now on this process opens libraries, the machine's public settings and `ca` (a file), and no
 * other file: not the server's keys and data, though it runs as the same user. It changes none, and
 * signals nobody. As far as the kernel knows Landlock; one that does not changes nothing. */
void database_confine(const char *ca);

#endif

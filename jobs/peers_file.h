/* Keeps a copy of the peers that commands have added or removed in <data>/peers. A region whose
 * store was lost or restored repeats those changes, and so finds its failover groups. An `aws:`
 * peer is left out, because it would start to write. */
#ifndef JOBS_PEERS_FILE_H
#define JOBS_PEERS_FILE_H

#include "api/request.h"

/* The state of one job. It starts as all zero. */
struct peers_file {
    bool is_restored;
    unsigned version; /* the peer_regions_version that the file has */
};

/* Adds the file's peers that the region has never had, once. Only a leader may call this function.
 * Returns false if it has to be called again. */
bool peers_file_restore(struct peers_file *file, struct job *job, struct service *service);
/* Writes the file if the peers have changed. The node's state must be current. */
MUSTCHECK enum errc peers_file_save(struct peers_file *file, const struct service *service,
                                    struct err *err);

#endif

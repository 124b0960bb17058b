/* The file <data>/peers lists the peer regions that an administrator has added or removed. If the
 * store is lost or restored, the leader repeats those changes, so that it can ask its peers for its
 * failover groups. The file omits `aws:` peers, because a restored region must not begin to write
 * to AWS by itself. */
#ifndef JOBS_PEERS_FILE_H
#define JOBS_PEERS_FILE_H

#include "api/request.h"

/* The state of one job. It starts as all zero. */
struct peers_file {
    bool is_restored;
    unsigned version; /* the peer_regions_version that the file has */
};

/* Repeats the file's changes that the store lacks, once. Only a leader may call this function.
 * Returns false if it has to be called again. */
bool peers_file_restore(struct peers_file *file, struct job *job, struct service *service);
/* Writes the file if the peers have changed. The node's state must be current. */
MUSTCHECK enum errc peers_file_save(struct peers_file *file, const struct service *service,
                                    struct err *err);

#endif

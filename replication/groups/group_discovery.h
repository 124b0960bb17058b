/* Tells a region about the failover groups that it has lost in a restore or a rebuild
 * (replication/GROUPS.md, "Restarts and restores").
 *
 * The question travels with the batches by which a region announces a new life to a peer. The
 * region therefore knows that peer's groups before it serves secrets (doubt.h). */
#ifndef REPLICATION_GROUPS_GROUP_DISCOVERY_H
#define REPLICATION_GROUPS_GROUP_DISCOVERY_H

#include "base/buf.h"
#include "cluster/scheduler/job.h"
#include "replication/groups/doubt.h"
#include "storage/view.h"

/* Appends the question to an encoded WireBatch. */
void group_discovery_ask(struct buf *out);
/* Appends a report of each group in which `asker` is a voter to an encoded WireVerdicts. */
MUSTCHECK enum errc group_discovery_answer(const struct view *view, const char *asker,
                                           struct buf *out);
/* Joins the unknown groups in a response of job_peer(job), and copies the response's
 * `protected_names` if it has any. Returns false if the caller has to ask again. */
MUSTCHECK bool group_discovery_join(struct job *job, const struct buf *response,
                                    char protected_names[REGION_LIST]);

#endif

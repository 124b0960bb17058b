/* Keeps the effect of a heartbeat in memory instead of the store (cluster/REGION.md, "Heartbeats").
 *
 * A few fields are *soft*: they only say when another region was last heard, and how far its log
 * had grown then. A *rehearsal* is a transaction that is never committed. If it has changed only
 * soft fields, view_group_log and view_watermark return the new values from then on.
 *
 * No transaction that is committed reads these values, so `apply` still depends only on the state
 * and the command. Scans, checkpoints and backups do not see them either. Raft thread only. */
#ifndef STORAGE_SOFT_STATE_H
#define STORAGE_SOFT_STATE_H

#include "storage/txn.h"

/* The largest change that a rehearsal has made. */
enum rehearsal { REHEARSAL_NOTHING, REHEARSAL_SOFT, REHEARSAL_NEWS };

/* The transaction must be empty. */
void txn_begin_rehearsal(struct txn *txn);
/* Empties the transaction, and keeps its changes if they are all soft. */
MUSTCHECK enum rehearsal txn_end_rehearsal(struct txn *txn);

#endif

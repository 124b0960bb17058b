/* The words of ProbeRegion (api/admin/witnesses.c), with which a region asks a peer, the witness,
 * whether that peer reaches a third region. */
#ifndef REPLICATION_WITNESS_H
#define REPLICATION_WITNESS_H

#define WITNESS_PATH   "/v1/promotions/witness"
#define WITNESS_QUICK  "quick" /* in "how": the witness sends one short probe */
#define WITNESS_ALIVE  "alive"
#define WITNESS_UNSURE "unsure"
#define WITNESS_SILENT "silent"

#endif

/* Translates the reports that a full member of a failover group exchanges with a witness.
 *
 * Each translation copies only the fields that it knows to be harmless. A field that is added to a
 * report therefore neither leaks to a witness, nor is believed when it comes from one. The rules of
 * witness_seal.h apply, and the results may also borrow from the arguments. */
#ifndef REPLICATION_GROUPS_WITNESS_REPORTS_H
#define REPLICATION_GROUPS_WITNESS_REPORTS_H

#include "replication/groups/witness_seal.h"

/* Returns the form of a full member's report that a witness may see. */
Redoubt__GroupReport *witness_report_seal(struct witness_seal *seal,
                                          const Redoubt__GroupReport *report);
/* Verifies a witness's valid report, and returns it as a full member would have sent it. */
Redoubt__GroupReport *witness_report_open(struct witness_seal *seal,
                                          const Redoubt__GroupReport *report);

#endif

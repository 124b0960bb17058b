/* Creates the key from which full members derive the seals of their witnesses. The key is an entry
 * of the identities, so it reaches every full member and every backup. A job's thread. */
#ifndef JOBS_WITNESS_KEY_H
#define JOBS_WITNESS_KEY_H

#include "cluster/scheduler/job.h"

/* Returns true if a witness is registered in this region, but the key does not exist yet. */
bool witness_key_is_missing(const struct job_host *host);
/* Only the home of the identities may call this function. It never replaces a key. */
void witness_key_create(struct job *job);

#endif

/* Brings the stored settings for metrics and the log to a witness, which cannot read the directory
 * that holds them (docs/settings.md). The witness asks the home of the identities. */
#ifndef JOBS_WITNESS_SETTINGS_H
#define JOBS_WITNESS_SETTINGS_H

#include "cluster/scheduler/job.h"

/* The argument is the struct settings_board that receives the settings. */
job_fn witness_settings_job;

#endif

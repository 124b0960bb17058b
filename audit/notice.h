/* What the trail tells of itself, as records in it: that it began, which records a sink has missed,
 * that a file went missing. Pure. */
#ifndef AUDIT_NOTICE_H
#define AUDIT_NOTICE_H

#include "base/buf.h"
#include "base/world.h"

#include <stdint.h>

#define NOTICE_SOURCE    "audit.redoubt"
#define NOTICE_STARTED   "AuditTrailStarted"
#define NOTICE_RECOVERED "AuditSinkRecovered"
#define NOTICE_LOST_FILE "AuditFileLost"
#define NOTICE_RETIRED   "AuditSinkRetired"
#define NOTICE_RENEWED   "CertificateRenewed"

/* Appends an event with its newline. `data` are the members of additionalEventData, our own words
 * and numbers alone. */
void notice_write(struct buf *out, const struct world *world, const char *region, const char *name,
                  const char *data);

#endif

/* Writes the audit events of a request in CloudTrail's schema. Private to the pipeline. */
#ifndef API_REQUEST_AUDIT_H
#define API_REQUEST_AUDIT_H

#include "api/pipeline/request_state.h"

/* Keeps the unverified access key id for the audit record, if the text looks like such an id. */
void request_audit_claim(struct request *request, const char *access_key_id);
/* Returns the JSON members of an audit record for the caller, its address and the request id, so
 * that another node can write the record. The text is in the arena, and NULL without memory. */
const char *request_audit_signer(struct request *request);

/* Notes that a signed task returns a secret's value. The trail then gets the events of a
 * GetSecretValue after the task's own event. */
MUSTCHECK enum errc request_audit_value_read(struct request *request, const char *arn,
                                             const char *version_id);

/* Returns false if the request may be served while no audit sink works. */
bool request_needs_record(const struct request *request);
/* Writes the events of a successful request. Call it before freeing the view, because `out` may
 * point into the view. */
void request_audit_reply(struct request *request, const void *out);

#endif

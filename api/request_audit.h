/* What the audit trail gets to know of a request: its events, in CloudTrail's schema, and who did
 * it. For the pipeline's own files. */
#ifndef API_REQUEST_AUDIT_H
#define API_REQUEST_AUDIT_H

#include "api/request_state.h"

/* Who signed, before it is believed: kept where it looks like the id of an access key. */
void request_audit_claim(struct request *request, const char *access_key_id);
/* Returns the members of a record that name the caller, its address and the request's id. Another
 * node may write the record. The text is in the arena, and NULL without memory. */
const char *request_audit_signer(struct request *request);

/* Returns false if the request may be served while no audit sink works. */
bool request_needs_record(const struct request *request);
/* The events of a success, as long as its reply is there: what `out` points to may belong to a view
 * of the store. */
void request_audit_reply(struct request *request, const void *out);

#endif

/* Builds a request to another region whose JSON body has one member, "document". That member
 * holds an encoded protobuf message. */
#ifndef JOBS_DOCUMENT_CALL_H
#define JOBS_DOCUMENT_CALL_H

#include "net/peer_calls.h"

/* The timeout of a call assumes that the link carries at least this rate. */
enum { DOCUMENT_BYTES_PER_MS = 1024 };

/* `document` is a result of op_pack. Returns an owned call, or NULL if memory runs out. */
struct peer_call *document_call_new(const char *region, const char *path, const char *document);

#endif

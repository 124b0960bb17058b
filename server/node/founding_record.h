/* The founding record shows that a region has been created before. It is stored outside the nodes'
 * volumes, so that a node can distinguish a lost volume from a first start. It is written once, and
 * contains a random id that identifies the attempt to create the region.
 *
 * The argument `place` is the path of a file, or "configmap:NAME" for a ConfigMap in the namespace
 * of this Kubernetes pod. The ConfigMap is written with the pod's service account. Calls block. */
#ifndef SERVER_NODE_FOUNDING_RECORD_H
#define SERVER_NODE_FOUNDING_RECORD_H

#include "base/errc.h"

enum { FOUNDING_ATTEMPT = 32 }; /* the length of an attempt id, in hexadecimal digits */

/* Writes the record unless it exists. Returns OK if the record contains this attempt id,
 * ERR_RESOURCE_EXISTS if it contains another id, and ERR_INVALID_PARAMETER if `place` is invalid.
 * Any other error can be retried. */
MUSTCHECK enum errc founding_record_claim(const char *place, const char *attempt, struct err *err);

#endif

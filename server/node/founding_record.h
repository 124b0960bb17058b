/* The record that a region was founded. It lies outside the volumes of the region's nodes, so that
 * a node that has lost its volume can tell that from a first start. It is written once and names
 * the attempt that wrote it.
 *
 * Its place is the path of a file, or "configmap:NAME": a ConfigMap in the namespace of the
 * Kubernetes pod that runs this process, written with the pod's service account. Waits. */
#ifndef SERVER_NODE_FOUNDING_RECORD_H
#define SERVER_NODE_FOUNDING_RECORD_H

#include "base/errc.h"

enum { FOUNDING_ATTEMPT = 32 }; /* hexadecimal digits, random */

/* OK: the record names this attempt, since now or an earlier call. ERR_RESOURCE_EXISTS: it names
 * another attempt. ERR_INVALID_PARAMETER: `place` is none. Any other error: ask again. */
MUSTCHECK enum errc founding_record_claim(const char *place, const char *attempt, struct err *err);

#endif

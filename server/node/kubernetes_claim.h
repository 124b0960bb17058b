/* Enlarges a PersistentVolumeClaim. Kubernetes refuses to change a StatefulSet's template of
 * claims, so the chart leaves that template at its first size. Calls block. */
#ifndef SERVER_NODE_KUBERNETES_CLAIM_H
#define SERVER_NODE_KUBERNETES_CLAIM_H

#include "base/errc.h"

/* `claim` is NAME=SIZE. Does nothing if SIZE is empty, or if the claim is missing or at least that
 * large. */
MUSTCHECK enum errc kubernetes_claim_grow(const char *claim, struct err *err);

#endif

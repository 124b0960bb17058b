/* Reads the pods of a Helm release, and the health of their nodes. The chart uses the same names
 * for the labels. */
#ifndef SERVER_KUBERNETES_PODS_H
#define SERVER_KUBERNETES_PODS_H

#include "model/json_text.h"

#define LABEL_REGION    "app.kubernetes.io/component"
#define LABEL_CURRENT   "redoubt/current" /* the node passes /readyz?current */
#define LABEL_SERVES    "redoubt/serves"  /* the Service over all regions leads to the pod */
#define LABEL_LEAVING   "redoubt/leaving" /* the pod was deleted, and its server is about to stop */

/* A format for kubernetes_call, which takes the release's name. A further selector must follow. */
#define PODS_OF_RELEASE "pods?labelSelector=app.kubernetes.io/instance%%3D%s,"

/* Returns true if a node answers the probe at `url` with 200. */
bool pod_passes(const char *url);
/* Returns true if the pod is ready and is not being deleted. */
bool pod_is_steady(const json_t *pod);
const char *pod_name(const json_t *pod);

/* Returns true if `pod` shares its region with another one of `pods`. */
bool pods_have_sibling(const json_t *pods, const char *pod);
/* Decides whether the deleted `pod`, the only one of its region, may stop. Returns the pod for
 * which it must wait, or NULL. Only the comma-separated `regions` count. */
const json_t *pods_find_awaited(const json_t *pods, const char *pod, const char *regions);

#endif

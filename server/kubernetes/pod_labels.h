/* The labels that `redoubt node label` keeps on its pod. The Helm chart uses the same names. */
#ifndef SERVER_KUBERNETES_POD_LABELS_H
#define SERVER_KUBERNETES_POD_LABELS_H

#define LABEL_CURRENT "redoubt/current" /* the node passes /readyz?current */
#define LABEL_SERVES  "redoubt/serves"  /* the Service over all regions leads to the pod */

/* The path that lists the pods of a release with a value of LABEL_CURRENT. */
#define PODS_BY_CURRENCY                                                                           \
    "pods?labelSelector=app.kubernetes.io/instance%%3D%s," LABEL_CURRENT "%%3D%s"

#endif

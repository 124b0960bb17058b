/* Merges the present nodes of the deployment into a machine's endpoints. It does no I/O. */
#ifndef NET_AWS_MACHINE_NODES_H
#define NET_AWS_MACHINE_NODES_H

#include "net/aws/endpoints.h"

/* Commas separate the entries of the lists. */
struct node_list {
    const char *nodes;         /* entries of the form REGION=URL */
    const char *missing;       /* "REGION" or "REGION node ID", for each that did not answer */
    const char *public_urls;   /* these endpoints stay, although they are no node's */
    const char *answering_url; /* the endpoint that has sent the lists */
};

/* Known regions keep their order, and new regions follow. An error leaves `endpoints` unchanged. */
MUSTCHECK enum errc machine_nodes_merge(struct endpoints *endpoints, const struct node_list *list,
                                        struct err *err);

#endif

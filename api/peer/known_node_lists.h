/* Keeps the lists of known nodes up to date (cluster/REGION.md, "Known nodes"). They say which
 * nodes were removed, and which certificates the others had before a theft. */
#ifndef API_PEER_KNOWN_NODE_LISTS_H
#define API_PEER_KNOWN_NODE_LISTS_H

#include "api/request.h"
#include "model/json_struct.h"
#include "storage/known_nodes.h"

#define KNOWN_NODES_PATH     "/v1/nodes/known"
#define OWN_CERTIFICATE_PATH "/v1/certificates/own"

struct known_node {
    char region[LIMIT_REGION_NAME + 1];
    uint64_t id;
    char address[LIMIT_ADDRESS + 1]; /* the peer listener's; may be "" */
    char *certificate; /* a word of tls_proof.h; the reader gets NULL if it is unknown */
    int64_t since_ms;  /* the node has shown the certificate since then */
    bool is_removed;
};

/* The reply of ListKnownNodes. */
struct known_report {
    uint64_t digest; /* identifies the answering region's own list */
    struct known_node *nodes;
    size_t n;
};

extern const struct json_struct known_report_json;
/* Frees a report that json_struct_read has filled. */
void known_report_fini(struct known_report *report);

/* The job KNOWN_NODES maintains the region's own list. Its argument is the service. */
job_fn known_nodes_job;
/* Answers that job's request for this node's certificate. */
void own_certificate_handle(struct exchange *exchange, const struct service *service);

/* Returns 0 if this region has no list of `region`. Any thread may call this function. */
uint64_t known_nodes_digest(const struct service *service, const char *region);
/* Runs in a job for one peer, and copies that peer's list if `digest` is not the copy's. */
void known_nodes_copy(struct job *job, const struct service *service, uint64_t digest);

#endif

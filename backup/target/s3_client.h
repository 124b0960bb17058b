/* Makes signed requests to one bucket over a persistent connection, and retries transient failures.
 * Calls block. Use from one thread at a time. */
#ifndef BACKUP_TARGET_S3_CLIENT_H
#define BACKUP_TARGET_S3_CLIENT_H

#include "backup/target/target.h"

struct s3_client;

struct s3_call {
    const char *verb; /* for errors: "write", as in "cannot write s3://..." */
    const char *method;
    const char *name;  /* the object's name without the prefix, or "" for the bucket */
    const char *query; /* URL-encoded; may be "" */
    const void *body;  /* borrowed */
    size_t len;
    struct buf *answer; /* the response body is appended, up to the cap; may be NULL */
    uint64_t *retries;  /* counts the attempts after the first; may be NULL */
};

/* The caller owns *ret. Returns the errors of target_open. */
MUSTCHECK enum errc s3_client_new(const struct target_options *options, struct s3_client **ret,
                                  struct err *err);
/* Accepts NULL. */
void s3_client_free(struct s3_client *client);
/* Returns the prefix of all object names, which is empty or ends with '/'. */
const char *s3_client_prefix(const struct s3_client *client);
/* Returns the errors of target.h. A missing bucket is ERR_IO. */
MUSTCHECK enum errc s3_client_call(struct s3_client *client, const struct s3_call *call,
                                   struct err *err);

#endif

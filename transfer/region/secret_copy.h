/* Exports a secret to a service that speaks the Secrets Manager API, as an independent copy. The
 * resource policy is set before any value is written. One thread. */
#ifndef TRANSFER_REGION_SECRET_COPY_H
#define TRANSFER_REGION_SECRET_COPY_H

#include "transfer/aws/service_client.h"
#include "transfer/moved_secret.h"

enum copy_result { COPY_UNCHANGED, COPY_WRITTEN, COPY_POLICY_WRITTEN };

struct secret_copy {
    struct service_client *client; /* talks to the destination; all pointers are borrowed */
    const char *region;            /* the source's region */
    struct moved_secret *secret;
    bool replaces;           /* overwrite a different secret or policy at the destination */
    enum copy_result result; /* set by secret_copy_run; ignore it if secret->problem is set */
};

/* Returns only errors that affect all secrets. Other failures set copy->secret->problem. */
MUSTCHECK enum errc secret_copy_run(struct secret_copy *copy, struct err *err);

#endif

/* Interprets an S3 error response: whether it is transient, and what the operator can do. The
 * functions have no side effects. */
#ifndef BACKUP_TARGET_S3_REFUSAL_H
#define BACKUP_TARGET_S3_REFUSAL_H

#include "base/errc.h"

#include <stdbool.h>

struct s3_refusal {
    long status;
    char code[64];     /* S3's error code, such as NoSuchBucket, or "" */
    char message[512]; /* S3's error message */
    char region[64];   /* the bucket's region, if the response names it */
};

/* Parses an error response. `text` is the NUL-terminated response body. */
void s3_refusal_read(long status, const char *text, struct s3_refusal *ret);
/* Returns whether the error is transient, so that a retry may succeed. */
bool s3_refusal_passes(const struct s3_refusal *refusal);
/* Describes the refusal in `err`. `what` names the failed operation, its object and the bucket. */
MUSTCHECK enum errc s3_refusal_explain(const struct s3_refusal *refusal, const char *what,
                                       struct err *err);

#endif

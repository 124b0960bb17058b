/* Parses a bucket's URL, s3://BUCKET[/PREFIX][?PARAMETERS]. docs/reference/backup.md lists the
 * parameters. The functions have no side effects. */
#ifndef BACKUP_TARGET_S3_PLACE_H
#define BACKUP_TARGET_S3_PLACE_H

#include "backup/target/target.h"

#include <limits.h>

enum { S3_BUCKET = 63, S3_HOST = 255, S3_REGION = 63, S3_CHOICE = 15, S3_KMS_KEY = 512 };

struct s3_place {
    char bucket[S3_BUCKET + 1];
    char prefix[TARGET_NAME + 2];       /* precedes all object names; empty, or ends with '/' */
    char host[S3_BUCKET + S3_HOST + 8]; /* the value of the Host header */
    char url[S3_BUCKET + S3_HOST + 16]; /* scheme and host */
    char path[S3_BUCKET + 3];           /* precedes the prefix: "/" or "/BUCKET/" */
    char region[S3_REGION + 1];
    char ca[PATH_MAX];       /* file of trusted CA certificates; "": the system's */
    char sse[S3_CHOICE + 1]; /* the server-side encryption that uploads ask for; "": none */
    char sse_kms_key[S3_KMS_KEY + 1]; /* "": the bucket's default key */
};

MUSTCHECK enum errc s3_place_read(const char *place, struct s3_place *ret, struct err *err);

#endif

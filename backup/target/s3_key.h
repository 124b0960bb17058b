/* Gets the access key that signs requests to a bucket (net/aws/aws_credentials.h).
 *
 * `path` names a private file in the format of AWS's credentials file. Only its [default] profile
 * is used. If `path` is NULL or "", the key is looked up as AWS's tools do. A key in a file is read
 * again for each request, so it can be replaced without a restart. Temporary keys are cached and
 * shared by all clients of a bucket. Error messages never contain key material. Any thread may call
 * these functions. */
#ifndef BACKUP_TARGET_S3_KEY_H
#define BACKUP_TARGET_S3_KEY_H

#include "backup/target/s3_place.h"
#include "net/aws/aws_key.h"

struct s3_key_file {
    const char *path;
    bool is_keys_only; /* net/aws/credential_fetch.h explains it */
};

/* Checks that a source of keys is configured, without running a program or using the network.
 * Returns ERR_INVALID_PARAMETER or ERR_IO. */
MUSTCHECK enum errc s3_key_check(struct s3_key_file file, const struct s3_place *place,
                                 struct err *err);
/* Gets the access key, which may mean waiting for STS or a helper program. On success, call
 * aws_key_fini on *ret. Returns ERR_UNAVAILABLE if a later attempt may succeed. */
MUSTCHECK enum errc s3_key_read(struct s3_key_file file, const struct s3_place *place,
                                const atomic_bool *is_cancelled, struct aws_key *ret,
                                struct err *err);

#endif

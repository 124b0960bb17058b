/* The key that signs calls to a bucket (net/aws/aws_credentials.h).
 *
 * `path` names a private file in the format of AWS's credentials file, whose profile [default]
 * counts. With NULL or "", the key comes from where AWS's tools find it. A stored key is read again
 * for each call, so that it can be replaced. All clients of a bucket share a temporary key. Errors
 * never hold a part of a key. Any thread. */
#ifndef BACKUP_TARGET_S3_KEY_H
#define BACKUP_TARGET_S3_KEY_H

#include "backup/target/s3_place.h"
#include "net/aws/aws_key.h"

/* Checks that a source of keys is configured, without running a program or using the network.
 * Returns ERR_INVALID_PARAMETER or ERR_IO. */
MUSTCHECK enum errc s3_key_check(const char *path, const struct s3_place *place, struct err *err);
/* May wait for STS or a helper program. Call aws_key_fini on *ret after OK. ERR_UNAVAILABLE: a
 * later attempt may succeed. */
MUSTCHECK enum errc s3_key_read(const char *path, const struct s3_place *place,
                                const atomic_bool *is_cancelled, struct aws_key *ret,
                                struct err *err);

#endif

/* Signs a request to S3 with crypto/sigv4. The functions have no side effects.
 *
 * The signer of libcurl 7.88 (Debian 12) is not usable: it neither sorts nor encodes the query as
 * AWS does, so listings can be refused, and it does not sign the hash of an uploaded body. */
#ifndef BACKUP_TARGET_S3_SIGN_H
#define BACKUP_TARGET_S3_SIGN_H

#include "backup/target/s3_key.h"
#include "backup/target/s3_place.h"

#include <curl/curl.h>
#include <stdint.h>

/* All pointers are borrowed. */
struct s3_signed_call {
    const struct s3_place *place;
    const char *method;
    const char *path;  /* exactly as sent; contains nothing that needs encoding */
    const char *query; /* exactly as sent */
    const void *body;  /* NULL unless the request is an upload */
    size_t len;
};

/* Adds the signature and all header fields that it covers. Returns false if memory runs out. */
MUSTCHECK bool s3_sign(const struct s3_signed_call *call, const struct aws_key *key, int64_t now_ms,
                       struct curl_slist **headers);

#endif

#include "backup/target/s3_sign.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/sigv4/sigv4_client.h"

#include <stdio.h>

enum { MD5_TEXT = 32 };

static bool add(struct curl_slist **headers, const char *line) {
    struct curl_slist *more = curl_slist_append(*headers, line);

    if (more != NULL) {
        *headers = more;
    }
    return more != NULL;
}

static bool add_fields(struct curl_slist **headers, const struct sigv4_field *fields, size_t n) {
    char line[S3_KMS_KEY + 64];
    bool is_good = true;

    for (size_t i = 0; is_good && i < n; i++) {
        if (fields[i].value != NULL) {
            (void)snprintf(line, sizeof(line), "%s: %s", fields[i].name, fields[i].value);
            is_good = add(headers, line);
        }
    }
    return is_good;
}

static bool write_md5(const struct s3_signed_call *call, char out[MD5_TEXT]) {
    uint8_t md5[DIGEST_MD5_SIZE];
    struct buf text;

    digest_md5(call->body, call->len, md5);
    buf_init(&text, MD5_TEXT);
    base64_encode(&text, md5, sizeof(md5));
    const bool is_good = !text.failed;
    if (is_good) {
        (void)snprintf(out, MD5_TEXT, "%.*s", (int)text.len, (const char *)text.data);
    }
    buf_fini(&text);
    return is_good;
}

/* An upload needs Content-MD5 for buckets with Object Lock, and a signed Content-Type for Ceph. S3
 * refuses the server-side encryption headers on any request other than an upload.
 *
 * crypto/sigv4 normalizes the path and encodes it twice, which is the rule for every AWS service
 * except S3. The signature is still correct, because our paths have nothing to normalize or
 * encode. */
bool s3_sign(const struct s3_signed_call *call, const struct aws_key *key, int64_t now_ms,
             struct curl_slist **headers) {
    const struct sigv4_signer signer = aws_key_signer(key);
    const struct s3_place *place = call->place;
    const bool is_upload = call->body != NULL;
    uint8_t hash[DIGEST_SIZE];
    char sha256[2 * DIGEST_SIZE + 1], md5[MD5_TEXT];
    const struct sigv4_call signing = {
        .method = call->method,
        .host = place->host,
        .path = call->path,
        .query = call->query,
        .more = {{"x-amz-content-sha256", sha256},
                 {"content-md5", is_upload ? md5 : NULL},
                 {"content-type", is_upload ? "application/octet-stream" : NULL},
                 {"x-amz-server-side-encryption",
                  is_upload && place->sse[0] != '\0' ? place->sse : NULL},
                 {"x-amz-server-side-encryption-aws-kms-key-id",
                  is_upload && place->sse_kms_key[0] != '\0' ? place->sse_kms_key : NULL}},
        .body_sha256 = sha256,
        .region = place->region,
        .service = "s3",
        .now_ms = now_ms};
    struct sigv4_lines lines;
    bool is_good;

    digest_sha256(call->body, call->len, hash);
    hex_encode(hash, sizeof(hash), sha256);
    is_good = (!is_upload || write_md5(call, md5)) && sigv4_call_sign(&signer, &signing, &lines) &&
              add(headers, lines.authorization) &&
              add_fields(headers, signing.more, ARRAY_LEN(signing.more)) &&
              add(headers, lines.date) && (lines.token[0] == '\0' || add(headers, lines.token));
    wipe(&lines, sizeof(lines)); /* the lines may hold a session token, which is secret */
    return is_good;
}

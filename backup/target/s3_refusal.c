#include "backup/target/s3_refusal.h"

#include "backup/target/s3_xml.h"

#include <string.h>

static const char elsewhere[] =
    "the bucket is in a different region: correct region=NAME in the target";

/* The S3 error codes that get special handling. Any other code is classified by its HTTP status.
 * `advice` is appended to S3's message. */
static const struct known {
    const char *code;
    enum errc errc;
    bool passes;
    const char *advice;
} known[] = {
    {"NoSuchKey", ERR_RESOURCE_NOT_FOUND, false, ""},
    {"NoSuchBucket", ERR_IO, false, "create the bucket, or correct its name in the target"},
    {"AccessDenied", ERR_ACCESS_DENIED, false,
     "the credentials need permission to list the bucket, and to get, put and delete objects in "
     "it. If the bucket's policy demands encryption, add sse= to the target"},
    {"InvalidAccessKeyId", ERR_ACCESS_DENIED, false,
     "the server does not know this access key: check the credentials and the endpoint"},
    {"SignatureDoesNotMatch", ERR_ACCESS_DENIED, false,
     "the secret access key in the credentials does not belong to the access key id"},
    {"ExpiredToken", ERR_ACCESS_DENIED, false, "the credentials have expired: replace them"},
    {"InvalidToken", ERR_ACCESS_DENIED, false,
     "the session token in the credentials does not belong to the key"},
    {"RequestTimeTooSkewed", ERR_ACCESS_DENIED, false,
     "the clocks of this machine and the S3 server differ too much: synchronize them"},
    {"RequestExpired", ERR_ACCESS_DENIED, false,
     "the clocks of this machine and the S3 server differ too much: synchronize them"},
    {"PermanentRedirect", ERR_IO, false, elsewhere},
    {"TemporaryRedirect", ERR_IO, false, elsewhere},
    {"AuthorizationHeaderMalformed", ERR_IO, false, elsewhere},
    {"PathStyleDomainForbidden", ERR_IO, false, "add addressing=virtual to the target"},
    {"SecondLevelDomainForbidden", ERR_IO, false, "add addressing=virtual to the target"},
    {"BadDigest", ERR_UNAVAILABLE, true, ""}, /* the upload was corrupted in transit */
    {"QuotaExceeded", ERR_IO, false, "the bucket is full"},
    {"XMinioStorageFull", ERR_IO, false, "the server's disks are full"},
    {"RequestTimeout", ERR_UNAVAILABLE, true, ""},
    {"OperationAborted", ERR_UNAVAILABLE, true, ""},
    {"SlowDown", ERR_UNAVAILABLE, true, ""},
};

static const struct known *find(const struct s3_refusal *refusal) {
    const char *code = refusal->code[0] == '\0' && refusal->status / 100 == 3 ? "PermanentRedirect"
                                                                              : refusal->code;

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (strcmp(code, known[i].code) == 0) {
            return &known[i];
        }
    }
    return NULL;
}

void s3_refusal_read(long status, const char *text, struct s3_refusal *ret) {
    const char *end = text + strlen(text);

    ret->status = status;
    (void)s3_xml_text(text, end, "Code", ret->code, sizeof(ret->code));
    (void)s3_xml_text(text, end, "Message", ret->message, sizeof(ret->message));
    (void)s3_xml_text(text, end, "Region", ret->region, sizeof(ret->region));
}

bool s3_refusal_passes(const struct s3_refusal *refusal) {
    const struct known *entry = find(refusal);

    return entry != NULL ? entry->passes
                         : refusal->status == 429 || refusal->status == 500 ||
                               (refusal->status >= 502 && refusal->status <= 504);
}

enum errc s3_refusal_explain(const struct s3_refusal *refusal, const char *what, struct err *err) {
    const struct known *entry = find(refusal);
    const char *advice = entry != NULL ? entry->advice : "";
    const bool is_elsewhere = advice == elsewhere && refusal->region[0] != '\0';
    enum errc code = ERR_IO;

    if (entry != NULL) {
        code = entry->errc;
    } else if (refusal->status == 401 || refusal->status == 403) {
        code = ERR_ACCESS_DENIED;
    } else if (s3_refusal_passes(refusal)) {
        code = ERR_UNAVAILABLE;
    }
    return err_set(err, code, "%s: %s (%ld%s%s)%s%s%s%s", what,
                   refusal->message[0] != '\0' ? refusal->message
                                               : "the server refused the request",
                   refusal->status, refusal->code[0] != '\0' ? " " : "", refusal->code,
                   advice[0] != '\0' ? ": " : "", advice, is_elsewhere ? ", as " : "",
                   is_elsewhere ? refusal->region : "");
}

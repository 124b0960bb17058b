#include "net/aws/aws_refusal.h"

#include <stdio.h>
#include <string.h>

/* Extracts "Name" from a __type such as "com.amazon.coral.availability#Name:...". */
static void write_name(const json_t *member, char out[AWS_REFUSAL_NAME]) {
    const char *type = json_string_value(member);
    const char *name = type != NULL && strchr(type, '#') != NULL ? strchr(type, '#') + 1 : type;

    (void)snprintf(out, AWS_REFUSAL_NAME, "%.*s", name != NULL ? (int)strcspn(name, ":") : 0,
                   name != NULL ? name : "");
}

/* Also accepts the names that other AWS services and older API versions use for the same errors. */
static enum errc code_of(const char *name, long status) {
    static const struct {
        const char *name;
        enum errc code;
    } others[] = {
        {"Throttling", ERR_THROTTLING},
        {"RequestLimitExceeded", ERR_THROTTLING},
        {"TooManyRequestsException", ERR_THROTTLING},
        {"ExpiredToken", ERR_EXPIRED_TOKEN},
        {"RequestExpired", ERR_EXPIRED_TOKEN},
        {"InvalidClientTokenId", ERR_UNRECOGNIZED_CLIENT},
        {"AccessDenied", ERR_ACCESS_DENIED},
        {"InternalFailure", ERR_INTERNAL_SERVICE},
        {"ServiceUnavailable", ERR_INTERNAL_SERVICE},
    };
    const enum errc code = errc_of_name(name);

    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        if (strcmp(others[i].name, name) == 0) {
            return others[i].code;
        }
    }
    return status == 429   ? ERR_THROTTLING
           : status >= 500 ? ERR_INTERNAL_SERVICE
                           : ERR_INVALID_REQUEST;
}

struct aws_refusal aws_refusal_read(long status, const json_t *response) {
    const json_t *nested = json_object_get(response, "Error"); /* in the Query protocol */
    const json_t *body = json_is_object(nested) ? nested : response;
    struct aws_refusal refusal = {.message = json_string_value(json_object_get(body, "Message"))};

    if (refusal.message == NULL) {
        refusal.message = json_string_value(json_object_get(body, "message"));
    }
    write_name(json_object_get(body, body == nested ? "Code" : "__type"), refusal.name);
    refusal.code = code_of(refusal.name, status);
    return refusal;
}

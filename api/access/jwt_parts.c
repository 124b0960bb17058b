#include "api/access/jwt_parts.h"

#include "base/wipe.h"
#include "crypto/digest.h"
#include "model/json_guard.h"

#include <string.h>

bool jwt_split(const char *text, size_t len, struct jwt_parts *ret) {
    const char *end = text + len;
    const char *first = memchr(text, '.', len);
    const char *second = first != NULL ? memchr(first + 1, '.', (size_t)(end - first - 1)) : NULL;

    if (second == NULL) {
        return false;
    }
    *ret = (struct jwt_parts){.head = text,
                              .claims = first + 1,
                              .signature = second + 1,
                              .head_len = (size_t)(first - text),
                              .claims_len = (size_t)(second - first - 1),
                              .signature_len = (size_t)(end - second - 1)};
    return true;
}

json_t *jwt_decode_part(const char *text, size_t len) {
    uint8_t *bytes = wipe_malloc(len + 1);
    size_t n = 0;
    json_t *json = NULL;

    if (bytes != NULL && base64url_decode(text, len, bytes, &n) && json_is_modest(bytes, n)) {
        json = json_guard_load(bytes, n, JSON_REJECT_DUPLICATES, NULL);
    }
    wipe_free(bytes);
    if (json != NULL && !json_is_object(json)) {
        json_decref(json);
        json = NULL;
    }
    return json;
}

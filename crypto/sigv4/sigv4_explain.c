#include "crypto/sigv4/sigv4_explain.h"

#include "base/bytes.h"
#include "crypto/digest.h"

#include <string.h>

/* The error quotes at most this many bytes of the canonical request, so that its other parts fit.
 */
enum { CANONICAL_SHOWN = ERR_MESSAGE_MAX - 800 };

/* The delimiters of a session token in a signed header, and in the query. */
static const struct {
    const char *begin;
    char end;
} tokens[] = {{"\nx-amz-security-token:", '\n'}, {"X-Amz-Security-Token=", '&'}};

/* Appends the text with all session tokens redacted. */
static void append_shown(struct buf *out, const char *text, const char *end) {
    while (text < end) {
        size_t skip = 0;
        for (size_t i = 0; i < ARRAY_LEN(tokens); i++) {
            const size_t len = strlen(tokens[i].begin);
            if ((size_t)(end - text) > len && memcmp(text, tokens[i].begin, len) == 0) {
                buf_append_str(out, tokens[i].begin);
                buf_append_str(out, "(not shown)");
                skip = len;
                while (text + skip < end && text[skip] != tokens[i].end && text[skip] != '\n') {
                    skip++;
                }
            }
        }
        if (skip == 0) {
            buf_append_u8(out, (uint8_t)*text);
            skip = 1;
        }
        text += skip;
    }
}

/* Returns the name of a signed header that the request lacks, or NULL. */
static const char *find_missing(const struct sigv4_request *request,
                                const struct sigv4_claim *claim, size_t *ret_len) {
    const char *name = claim->query_form ? claim->signed_headers_text : claim->signed_headers;
    const char *end = name + claim->signed_headers_len;

    while (name < end) {
        const struct sigv4_header *header;
        const char *next = memchr(name, ';', (size_t)(end - name));
        *ret_len = (size_t)((next != NULL ? next : end) - name);
        if (sigv4_header_find(request, name, *ret_len, &header) == 0) {
            return name;
        }
        name += *ret_len + 1;
    }
    return NULL;
}

static enum errc explain_missing(const struct sigv4_request *request,
                                 const struct sigv4_claim *claim, struct err *err) {
    size_t len = 0;
    const char *name = find_missing(request, claim, &len);

    return name == NULL ? err_default(err, ERR_INVALID_SIGNATURE)
                        : err_set(err, ERR_INVALID_SIGNATURE,
                                  "%s\n\nThe header '%.*s' is signed and did not arrive.",
                                  errc_sentence(ERR_INVALID_SIGNATURE), (int)len, name);
}

enum errc sigv4_explain(const struct sigv4_request *request, const struct sigv4_claim *claim,
                        const struct buf *canonical, struct err *err) {
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    struct buf shown;
    enum errc code;

    if (canonical == NULL) {
        return explain_missing(request, claim, err);
    }
    buf_init(&shown, 2 * SIGV4_CANONICAL_MAX);
    append_shown(&shown, (const char *)canonical->data,
                 (const char *)canonical->data + canonical->len);
    digest_sha256(canonical->data, canonical->len, digest);
    hex_encode(digest, sizeof(digest), hex);
    code =
        shown.failed
            ? err_default(err, ERR_INVALID_SIGNATURE)
            : err_set(err, ERR_INVALID_SIGNATURE,
                      "%s\n\nThe Canonical String for this request should have been\n'%.*s%s'\n\n"
                      "The String-to-Sign should have been\n'" SIGV4_ALGORITHM
                      "\n%s\n%s/%.64s/%.64s/%.64s\n%s'\n",
                      errc_sentence(ERR_INVALID_SIGNATURE),
                      (int)(shown.len < CANONICAL_SHOWN ? shown.len : CANONICAL_SHOWN),
                      (const char *)shown.data, shown.len < CANONICAL_SHOWN ? "" : "...",
                      claim->timestamp, claim->date, claim->region, claim->service,
                      claim->terminator, hex);
    buf_fini(&shown);
    return code;
}

#include "api/feed/feed_cursor.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/gcm.h"

#include <string.h>

#define LABEL "redoubt feed cursor"

/* A cursor is the base64url text of a version, a salt, and the encrypted members. Each salt gives
 * another key, because a region issues more cursors than one GCM key may encrypt. */
enum {
    VERSION = 1,
    SALT = 16,
    HEAD = 1 + SALT,
    PLAIN_INDEX = 8,
    PLAIN_RIGHTS = 16,
    PLAIN = 24,
    BYTES = HEAD + PLAIN + GCM_OVERHEAD,
};

_Static_assert(BYTES % 3 == 0 && BYTES / 3 * 4 + 1 == FEED_CURSOR_TEXT, "no padding is needed");

static enum errc derive_key(struct keyring *keyring, const uint8_t head[HEAD],
                            uint8_t out[GCM_KEY]) {
    const struct digest_piece pieces[] = {{LABEL, sizeof(LABEL)}, {head, HEAD}};
    uint8_t token_key[DIGEST_SIZE];
    const enum errc code = keyring_token_key(keyring, token_key);

    if (code == OK) {
        digest_hmac_pieces(token_key, sizeof(token_key), pieces, ARRAY_LEN(pieces), out);
    }
    wipe(token_key, sizeof(token_key));
    return code;
}

static struct gcm_binding binding_of(const struct feed_scope *scope) {
    return (struct gcm_binding){
        .label = LABEL, .texts = {scope->region, scope->account, scope->selection}, .n_texts = 3};
}

static enum errc write_text(const struct buf *bytes, char out[FEED_CURSOR_TEXT]) {
    struct buf text;

    buf_init(&text, FEED_CURSOR_TEXT);
    base64url_encode(&text, bytes->data, bytes->len);
    for (size_t i = 0; i < text.len; i++) {
        out[i] = (char)text.data[i];
    }
    out[text.len] = '\0';
    const bool is_whole = text.len == FEED_CURSOR_TEXT - 1;
    buf_fini(&text);
    return is_whole ? OK : ERR_NO_MEMORY;
}

enum errc feed_cursor_seal(struct keyring *keyring, const struct world *world,
                           const struct feed_scope *scope, const struct feed_cursor *cursor,
                           char out[FEED_CURSOR_TEXT]) {
    const struct gcm_binding binding = binding_of(scope);
    uint8_t head[HEAD] = {VERSION}, plain[PLAIN], key[GCM_KEY];
    struct buf bytes;

    world_random(world, head + 1, SALT);
    put_le64(plain, cursor->life);
    put_le64(plain + PLAIN_INDEX, cursor->index);
    put_le64(plain + PLAIN_RIGHTS, cursor->rights);
    buf_init(&bytes, BYTES);
    buf_append(&bytes, head, sizeof(head));
    enum errc code = derive_key(keyring, head, key);
    code = code == OK ? gcm_seal(world, key, &binding, plain, sizeof(plain), &bytes) : code;
    code = code == OK ? write_text(&bytes, out) : code;
    wipe(key, sizeof(key));
    buf_fini(&bytes);
    return code;
}

enum errc feed_cursor_open(struct keyring *keyring, const struct feed_scope *scope,
                           const char *text, struct feed_cursor *ret) {
    const struct gcm_binding binding = binding_of(scope);
    uint8_t bytes[BYTES + 2], plain[PLAIN], key[GCM_KEY];
    size_t len = 0;

    if (strnlen(text, FEED_CURSOR_TEXT) != FEED_CURSOR_TEXT - 1 ||
        !base64url_decode(text, FEED_CURSOR_TEXT - 1, bytes, &len) || bytes[0] != VERSION) {
        return ERR_INVALID_NEXT_TOKEN;
    }
    enum errc code = derive_key(keyring, bytes, key);
    code = code == OK ? gcm_open(key, &binding, bytes + HEAD, BYTES - HEAD, plain) : code;
    wipe(key, sizeof(key));
    if (code == OK) {
        *ret = (struct feed_cursor){.life = get_le64(plain),
                                    .index = get_le64(plain + PLAIN_INDEX),
                                    .rights = get_le64(plain + PLAIN_RIGHTS)};
    }
    return code == ERR_CRYPTO ? ERR_INVALID_NEXT_TOKEN : code;
}

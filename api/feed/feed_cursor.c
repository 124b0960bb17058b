#include "api/feed/feed_cursor.h"

#include "api/access/session.h"
#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/gcm.h"

#include <string.h>

#define LABEL "redoubt feed cursor"

/* A cursor is the base64url text of a head and of the encrypted members. The head has a version and
 * a salt. Each salt gives another key, because a region issues more cursors than one GCM key may
 * encrypt. The head of a group's cursor ends with the number of a session key. */
enum {
    VERSION = 1,
    GROUP_VERSION = 2,
    SALT = 16,
    HEAD = 1 + SALT,
    GROUP_HEAD = HEAD + 4,
    WORD = 8,
    PLAIN = 3 * WORD,
    GROUP_WORDS = 8,
    GROUP_PLAIN = GROUP_WORDS * WORD + 1,
    BYTES = HEAD + PLAIN + GCM_OVERHEAD,
    GROUP_BYTES = GROUP_HEAD + GROUP_PLAIN + GCM_OVERHEAD,
};

_Static_assert(BYTES % 3 == 0 && BYTES / 3 * 4 + 1 == FEED_CURSOR_TEXT, "no padding is needed");
_Static_assert(GROUP_BYTES % 3 == 0 && GROUP_BYTES / 3 * 4 + 1 == GROUP_CURSOR_TEXT,
               "no padding is needed");

/* The parts of a cursor of either kind. */
struct envelope {
    uint8_t master[DIGEST_SIZE]; /* the key of all cursors of this kind */
    struct gcm_binding binding;
    uint8_t head[GROUP_HEAD], plain[GROUP_PLAIN];
    size_t head_len, plain_len;
};

static void envelope_fini(struct envelope *envelope) {
    wipe(envelope->master, sizeof(envelope->master));
}

static struct envelope envelope_of(const struct feed_scope *scope, uint8_t version) {
    const bool is_of_group = version == GROUP_VERSION;

    return (struct envelope){
        .binding = {.label = LABEL,
                    .texts = {is_of_group ? "" : scope->region, scope->account, scope->selection},
                    .n_texts = 3},
        .head = {version},
        .head_len = is_of_group ? GROUP_HEAD : HEAD,
        .plain_len = is_of_group ? GROUP_PLAIN : PLAIN};
}

static size_t text_len_of(const struct envelope *envelope) {
    return (envelope->head_len + envelope->plain_len + GCM_OVERHEAD) / 3 * 4;
}

static void derive_key(const struct envelope *envelope, uint8_t out[GCM_KEY]) {
    const struct digest_piece pieces[] = {{LABEL, sizeof(LABEL)},
                                          {envelope->head, envelope->head_len}};

    digest_hmac_pieces(envelope->master, sizeof(envelope->master), pieces, ARRAY_LEN(pieces), out);
}

/* Chooses the salt. `out` has room for the text of the envelope's kind. */
static enum errc envelope_seal(struct envelope *envelope, const struct world *world, char *out) {
    AUTO(buf_fini) struct buf bytes;
    AUTO(buf_fini) struct buf text;
    uint8_t key[GCM_KEY];

    buf_init(&bytes, GROUP_BYTES);
    buf_init(&text, GROUP_CURSOR_TEXT);
    world_random(world, envelope->head + 1, SALT);
    derive_key(envelope, key);
    buf_append(&bytes, envelope->head, envelope->head_len);
    const enum errc code =
        gcm_seal(world, key, &envelope->binding, envelope->plain, envelope->plain_len, &bytes);

    wipe(key, sizeof(key));
    base64url_encode(&text, bytes.data, bytes.len);
    if (code != OK || text.len != text_len_of(envelope)) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return OK;
}

/* Decodes the text, and fills in the head. Returns false unless the text is of the envelope's kind.
 */
static bool envelope_read(struct envelope *envelope, const char *text,
                          uint8_t bytes[GROUP_BYTES + 2]) {
    const size_t text_len = text_len_of(envelope);
    size_t len = 0;

    if (strnlen(text, text_len + 1) != text_len || !base64url_decode(text, text_len, bytes, &len) ||
        bytes[0] != envelope->head[0]) {
        return false;
    }
    memcpy(envelope->head, bytes, envelope->head_len);
    return true;
}

static enum errc envelope_open(struct envelope *envelope, const uint8_t *bytes) {
    uint8_t key[GCM_KEY];

    derive_key(envelope, key);
    const enum errc code = gcm_open(key, &envelope->binding, bytes + envelope->head_len,
                                    envelope->plain_len + GCM_OVERHEAD, envelope->plain);

    wipe(key, sizeof(key));
    return code == ERR_CRYPTO ? ERR_INVALID_NEXT_TOKEN : code;
}

static void put_words(struct envelope *envelope, const uint64_t *words, size_t n) {
    for (size_t i = 0; i < n; i++) {
        put_le64(envelope->plain + i * WORD, words[i]);
    }
}

static uint64_t word_at(const struct envelope *envelope, size_t i) {
    return get_le64(envelope->plain + i * WORD);
}

static struct feed_cursor local_part(const struct envelope *envelope) {
    return (struct feed_cursor){.life = word_at(envelope, 0),
                                .index = word_at(envelope, 1),
                                .rights = word_at(envelope, 2)};
}

/* --- the cursors of one region --- */

enum errc feed_cursor_seal(struct keyring *keyring, const struct world *world,
                           const struct feed_scope *scope, const struct feed_cursor *cursor,
                           char out[FEED_CURSOR_TEXT]) {
    AUTO(envelope_fini) struct envelope envelope = envelope_of(scope, VERSION);
    const uint64_t words[] = {cursor->life, cursor->index, cursor->rights};
    const enum errc code = keyring_token_key(keyring, envelope.master);

    put_words(&envelope, words, ARRAY_LEN(words));
    return code == OK ? envelope_seal(&envelope, world, out) : code;
}

enum errc feed_cursor_open(struct keyring *keyring, const struct feed_scope *scope,
                           const char *text, struct feed_cursor *ret) {
    AUTO(envelope_fini) struct envelope envelope = envelope_of(scope, VERSION);
    uint8_t bytes[GROUP_BYTES + 2];
    enum errc code = envelope_read(&envelope, text, bytes)
                         ? keyring_token_key(keyring, envelope.master)
                         : ERR_INVALID_NEXT_TOKEN;

    code = code == OK ? envelope_open(&envelope, bytes) : code;
    if (code == OK) {
        *ret = local_part(&envelope);
    }
    return code;
}

/* --- the cursors of a failover group --- */

enum errc group_cursor_seal(struct op_context *context, const struct feed_scope *scope,
                            const struct group_cursor *cursor, char out[GROUP_CURSOR_TEXT]) {
    AUTO(envelope_fini) struct envelope envelope = envelope_of(scope, GROUP_VERSION);
    const struct group_position *position = &cursor->position;
    const uint64_t words[GROUP_WORDS] = {
        cursor->local.life, cursor->local.index, cursor->local.rights, cursor->issuer,
        position->group,    position->epoch,     position->since,      position->after};
    uint32_t number = 0;
    const enum errc code = session_derive_key(context, LABEL, &number, envelope.master);

    put_le32(envelope.head + HEAD, number);
    put_words(&envelope, words, ARRAY_LEN(words));
    envelope.plain[GROUP_PLAIN - 1] = cursor->is_roaming ? 1 : 0;
    return code == OK ? envelope_seal(&envelope, context->world, out) : code;
}

enum errc group_cursor_open(struct op_context *context, const struct feed_scope *scope,
                            const char *text, struct group_cursor *ret) {
    AUTO(envelope_fini) struct envelope envelope = envelope_of(scope, GROUP_VERSION);
    uint8_t bytes[GROUP_BYTES + 2];
    uint32_t number = envelope_read(&envelope, text, bytes) ? get_le32(envelope.head + HEAD) : 0;
    enum errc code = number != 0 ? session_derive_key(context, LABEL, &number, envelope.master)
                                 : ERR_INVALID_NEXT_TOKEN;

    code = code == OK ? envelope_open(&envelope, bytes) : code;
    if (code == OK) {
        *ret = (struct group_cursor){.local = local_part(&envelope),
                                     .issuer = word_at(&envelope, 3),
                                     .position = {.group = word_at(&envelope, 4),
                                                  .epoch = word_at(&envelope, 5),
                                                  .since = word_at(&envelope, 6),
                                                  .after = word_at(&envelope, 7)},
                                     .is_roaming = envelope.plain[GROUP_PLAIN - 1] != 0};
    }
    return code == ERR_UNRECOGNIZED_CLIENT ? ERR_INVALID_NEXT_TOKEN : code;
}

#include "api/access/session.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "crypto/gcm.h"
#include "storage/directory.h"

#include <stdio.h>
#include <string.h>

enum {
    TOKEN_VERSION = 1,
    /* Former releases must not open a login's token. They would ignore its parent key and its
     * sign-out, and still let it use IAM. The sessions of an enrolled machine have this version
     * too, because former releases would ignore the machine's revocation. */
    TOKEN_OF_LOGIN = 2,
    TOKEN_HEAD = 5,
    TOKEN_BYTES = SIGV4_TOKEN_MAX / 4 * 3,
    SESSION_BYTES = TOKEN_BYTES - TOKEN_HEAD - GCM_OVERHEAD,
    ID_RANDOM = 16,     /* characters behind "ASIA" */
    SECRET_RANDOM = 30, /* 40 characters of base64 */
    SECRET_FIELD = 42,  /* the packed secret, with its tag and length */
};

/* Each version has its own label, so that the holder of a token cannot change its version. */
static struct gcm_binding binding_of(const char *access_key_id, uint8_t version) {
    return (struct gcm_binding){.label =
                                    version == TOKEN_OF_LOGIN ? "login token" : "session token",
                                .texts = {access_key_id},
                                .n_texts = 1};
}

/* --- session keys --- */

/* The key that seals now. */
struct choice {
    int64_t settled_ms; /* keys made until then are in every region */
    uint32_t number;    /* 0: none yet */
    int64_t created_ms;
};

/* The newest of those that have settled; before there is one, the oldest of all. */
static bool choose(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct choice *choice = arg;
    const Redoubt__SessionKey *key = entry->session_key;
    bool is_settled = key->created_ms <= choice->settled_ms;
    bool is_newer = key->created_ms > choice->created_ms;

    if (choice->number == 0 ||
        (choice->created_ms <= choice->settled_ms ? is_settled && is_newer : !is_newer)) {
        choice->number = key->number;
        choice->created_ms = key->created_ms;
    }
    return true;
}

static enum errc choose_key(struct op_context *context, uint32_t *ret) {
    struct choice choice = {.settled_ms = context->now_ms - LIMIT_SESSION_KEY_SETTLES_MS};
    struct directory_name prefix;
    enum errc code;

    CHECK(directory_prefix(&prefix, DIRECTORY_SESSION_KEY, ""));
    code = view_each_directory_entry(context->view, prefix.text, "", choose, &choice);
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (choice.number == 0) {
        return err_set(context->err, ERR_UNAVAILABLE,
                       "This region has no key for session tokens yet. Try again.");
    }
    *ret = choice.number;
    return OK;
}

/* ERR_UNRECOGNIZED_CLIENT: there is no such key. *ret is owned by the caller. */
static enum errc open_key(const struct view *view, struct keyring *keyring, uint32_t number,
                          struct secret *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    char digits[16];
    enum errc code;

    (void)snprintf(digits, sizeof(digits), "%u", (unsigned)number);
    CHECK(directory_name(&name, DIRECTORY_SESSION_KEY, "", digits));
    code = view_directory_entry(view, name.text, &entry);
    if (code == OK) {
        code = entry == NULL ? ERR_UNRECOGNIZED_CLIENT
                             : keyring_open_own(keyring, "session key", digits,
                                                entry->session_key->secret.data,
                                                entry->session_key->secret.len, ret);
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    if (code == OK && ret->len != GCM_KEY) {
        secret_fini(ret);
        code = ERR_CORRUPT;
    }
    return code;
}

/* --- sealing --- */

/* As base64 in the arena. */
static char *text_of(struct op_context *context, const void *data, size_t len) {
    struct buf text;
    char *copy;

    buf_init(&text, SIGV4_TOKEN_MAX);
    base64_encode(&text, data, len);
    copy = text.failed ? NULL : arena_strndup(context->arena, (const char *)text.data, text.len);
    buf_fini(&text);
    return copy;
}

static char *new_secret(struct op_context *context) {
    uint8_t random[SECRET_RANDOM];
    char *text;

    world_random(context->world, random, sizeof(random));
    text = text_of(context, random, sizeof(random));
    wipe(random, sizeof(random));
    return text;
}

/* Appends the head and the ciphertext. The binding's number selects the session key. */
static enum errc seal(struct op_context *context, uint8_t version,
                      const struct gcm_binding *binding, const void *plain, size_t size,
                      struct buf *out) {
    struct secret key = {NULL, 0};
    enum errc code = open_key(context->view, context->keyring, binding->number, &key);

    if (code == OK) {
        buf_append_u8(out, version);
        buf_append_le32(out, binding->number);
        code = gcm_seal(context->world, key.data, binding, plain, size, out);
    }
    secret_fini(&key);
    return code;
}

enum errc session_seal_bytes(struct op_context *context, const char *label, const void *data,
                             size_t len, struct buf *out) {
    struct gcm_binding binding = {.label = label};
    enum errc code = choose_key(context, &binding.number);

    if (code != OK) {
        return code;
    }
    code = seal(context, TOKEN_VERSION, &binding, data, len, out);
    return code == OK ? OK : err_default(context->err, code);
}

enum errc session_derive_key(struct op_context *context, const char *label, uint32_t *number,
                             uint8_t out[DIGEST_SIZE]) {
    const struct digest_piece piece = {label, strlen(label)};
    struct secret key = {NULL, 0};
    enum errc code = *number == 0 ? choose_key(context, number) : OK;

    code = code == OK ? open_key(context->view, context->keyring, *number, &key) : code;
    if (code == OK) {
        digest_hmac_pieces(key.data, key.len, &piece, 1, out);
    }
    secret_fini(&key);
    return code;
}

static unsigned percent_of(size_t size) {
    return (unsigned)((size * 100 + SESSION_BYTES - 1) / SESSION_BYTES);
}

static enum errc check_size(struct op_context *context, size_t size) {
    if (size > SESSION_BYTES) {
        return err_set(context->err, ERR_PACKED_POLICY,
                       "Packed policy and tags consume %u%% of the allotted space, please use a "
                       "smaller policy or fewer tags.",
                       percent_of(size));
    }
    return OK;
}

enum errc session_check_size(struct op_context *context, const Redoubt__Session *session) {
    return check_size(context, redoubt__session__get_packed_size(session) + SECRET_FIELD);
}

enum errc session_seal(struct op_context *context, Redoubt__Session *session,
                       struct session_credentials *ret) {
    const char *access_key_id = op_new_id(context, "ASIA", ID_RANDOM);
    const bool is_of_machine = session->lineage != NULL && session->lineage->machine != NULL;
    const uint8_t version = session->has_login || is_of_machine ? TOKEN_OF_LOGIN : TOKEN_VERSION;
    struct gcm_binding binding = binding_of(access_key_id, version);
    struct buf sealed;
    enum errc code = choose_key(context, &binding.number);

    if (code != OK) {
        return code;
    }
    session->secret = new_secret(context);
    const size_t size = redoubt__session__get_packed_size(session);
    uint8_t *plain = arena_alloc(context->arena, size);

    if (access_key_id == NULL || session->secret == NULL || plain == NULL) {
        return op_no_memory(context);
    }
    *ret = (struct session_credentials){.access_key_id = access_key_id,
                                        .packed_percent = percent_of(size)};
    code = check_size(context, size);
    if (code != OK) {
        return code;
    }
    (void)redoubt__session__pack(session, plain);
    buf_init(&sealed, TOKEN_BYTES);
    code = seal(context, version, &binding, plain, size, &sealed);
    if (code == OK) {
        ret->token = text_of(context, sealed.data, sealed.len);
        code = ret->token != NULL ? OK : ERR_NO_MEMORY;
    }
    buf_fini(&sealed);
    return code == OK ? OK : err_default(context->err, code);
}

/* --- opening --- */

static bool is_whole(const Redoubt__Session *session) {
    return session->secret != NULL && session->account != NULL && session->has_issued_ms &&
           session->has_expires_ms && (session->entry == NULL) == (session->entry_id == NULL) &&
           session->transitive_tags <= session->n_tags;
}

static enum errc unseal(const struct view *view, struct keyring *keyring, uint8_t version,
                        struct gcm_binding binding, const uint8_t *sealed, size_t len,
                        struct arena *arena, uint8_t **ret, size_t *ret_len) {
    struct secret key = {NULL, 0};

    if (len < TOKEN_HEAD + GCM_OVERHEAD || sealed[0] != version) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    binding.number = get_le32(sealed + 1);
    enum errc code = open_key(view, keyring, binding.number, &key);

    if (code != OK) {
        return code;
    }
    *ret = arena_alloc(arena, len - TOKEN_HEAD);
    *ret_len = len - TOKEN_HEAD - GCM_OVERHEAD;
    code = *ret == NULL ? ERR_NO_MEMORY
                        : gcm_open(key.data, &binding, sealed + TOKEN_HEAD, len - TOKEN_HEAD, *ret);
    secret_fini(&key);
    return code == ERR_CRYPTO ? ERR_UNRECOGNIZED_CLIENT : code;
}

enum errc session_open_bytes(const struct view *view, struct keyring *keyring, const char *label,
                             const uint8_t *sealed, size_t len, struct arena *arena, uint8_t **ret,
                             size_t *ret_len) {
    return unseal(view, keyring, TOKEN_VERSION, (struct gcm_binding){.label = label}, sealed, len,
                  arena, ret, ret_len);
}

enum errc session_open(const struct view *view, struct keyring *keyring, const char *access_key_id,
                       const char *token, size_t len, struct arena *arena,
                       const Redoubt__Session **ret) {
    ProtobufCAllocator allocator = op_allocator(arena);
    uint8_t sealed[TOKEN_BYTES];
    uint8_t *plain = NULL;
    size_t size;

    if (len > SIGV4_TOKEN_MAX || !base64_decode(token, len, sealed, &size)) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    const uint8_t version =
        size > 0 && sealed[0] == TOKEN_OF_LOGIN ? TOKEN_OF_LOGIN : TOKEN_VERSION;
    const enum errc code = unseal(view, keyring, version, binding_of(access_key_id, version),
                                  sealed, size, arena, &plain, &size);

    if (code != OK) {
        return code;
    }
    *ret = redoubt__session__unpack(&allocator, size, plain);
    if (*ret == NULL) {
        return arena->failed ? ERR_NO_MEMORY : ERR_UNRECOGNIZED_CLIENT;
    }
    return is_whole(*ret) ? OK : ERR_UNRECOGNIZED_CLIENT;
}

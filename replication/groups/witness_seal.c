#include "replication/groups/witness_seal.h"

#include "base/bytes.h"
#include "state/commands/state.h"
#include "storage/directory_seal.h"

#include <stdio.h>
#include <string.h>

_Static_assert((LIMIT_NAME + SIV_OVERHEAD + 2) / 3 * 4 <= LIMIT_GROUP_ITEM_NAME,
               "a witness must be able to store every hidden name");

static const ProtobufCBinaryData nothing = {.len = 0};

/* --- Keys --- */

static enum errc read_key(const struct view *view, uint32_t number, Redoubt__DirectoryEntry **ret) {
    struct directory_name name;
    char digits[16];

    (void)snprintf(digits, sizeof(digits), "%u", (unsigned)number);
    CHECK(directory_name(&name, DIRECTORY_WITNESS_KEY, "", digits));
    return view_directory_entry(view, name.text, ret);
}

enum errc witness_keys_read(const struct view *view, struct witness_keys *ret) {
    *ret = (struct witness_keys){.newest = 0};
    for (;;) {
        AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
        const enum errc code = read_key(view, ret->newest + 1, &entry);

        if (entry == NULL) {
            return code;
        }
        ret->newest++;
        ret->id = entry->witness_key->secret.len > 0 ? entry->witness_key->id : 0;
        ret->is_pending = entry->witness_key->is_pending;
    }
}

enum errc witness_key_exists(const struct view *view, bool *ret) {
    struct witness_keys keys;
    const enum errc code = witness_keys_read(view, &keys);

    *ret = keys.newest > 0;
    return code;
}

/* This is the KDF in counter mode of NIST SP 800-108, with the group's id as its context. */
static void derive(const struct secret *key, uint64_t id, uint8_t block, uint8_t out[DIGEST_SIZE]) {
    uint8_t input[1 + sizeof(id)] = {block};

    put_be64(input + 1, id);
    digest_hmac(key->data, key->len, input, sizeof(input), out);
}

/* Adds the next key for witnesses to the seal. Returns false if no further key can follow, or if an
 * error has set seal->code. */
static bool add_key(struct witness_seal *seal, const struct view *view, struct keyring *keyring,
                    uint64_t id) {
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    AUTO(secret_fini) struct secret key = {.data = NULL};
    const size_t at = seal->n_keys;

    seal->code = read_key(view, (uint32_t)at + 1, &entry);
    if (entry == NULL || entry->witness_key->secret.len == 0) {
        return false;
    }
    seal->code = directory_secret_open(keyring, entry, &key);
    if (seal->code != OK) {
        return false;
    }
    derive(&key, id, 1, seal->cipher_keys[at]);
    derive(&key, id, 2, seal->cipher_keys[at] + DIGEST_SIZE);
    if (at == 0) {
        derive(&key, id, 3, seal->mac_key);
    }
    seal->current = entry->witness_key->is_pending ? seal->current : at;
    return ++seal->n_keys < WITNESS_KEYS_MAX;
}

void witness_seal_init(struct witness_seal *seal, const struct view *view, struct keyring *keyring,
                       uint64_t id) {
    *seal = (struct witness_seal){.code = OK};
    arena_init(&seal->arena, 2 * (size_t)LIMIT_PEER_DECODE);
    while (add_key(seal, view, keyring, id)) {
    }
    if (seal->code == OK && seal->n_keys == 0) {
        seal->code = ERR_RESOURCE_NOT_FOUND;
    }
}

void witness_seal_fini(struct witness_seal *seal) {
    arena_fini(&seal->arena);
    wipe(seal, sizeof(*seal));
}

/* --- Errors and memory --- */

static bool note(struct witness_seal *seal, enum errc code) {
    seal->code = seal->code != OK ? seal->code : code;
    return seal->code == OK;
}

bool witness_seal_require(struct witness_seal *seal, bool holds) {
    return note(seal, holds ? OK : ERR_CRYPTO);
}

const char *witness_seal_failure(enum errc code) {
    if (code == ERR_RESOURCE_NOT_FOUND) {
        return "this region's identities lack the key for witnesses";
    }
    return code == ERR_CRYPTO ? "the witness has sent something that no full member has sealed"
                              : errc_sentence(code);
}

void *witness_alloc(struct witness_seal *seal, size_t size) {
    void *memory = seal->code == OK ? arena_alloc(&seal->arena, size) : NULL;

    return note(seal, memory != NULL ? OK : ERR_NO_MEMORY) ? memory : NULL;
}

void *witness_message_new(struct witness_seal *seal, const ProtobufCMessageDescriptor *descriptor) {
    ProtobufCMessage *message = witness_alloc(seal, descriptor->sizeof_message);

    if (message != NULL) {
        protobuf_c_message_init(descriptor, message);
    }
    return message;
}

static void *allocate(void *seal, size_t size) {
    return witness_alloc(seal, size);
}

static void leave_to_arena(void *seal, void *memory) {
}

static struct digest_piece pack(struct witness_seal *seal, const ProtobufCMessage *message) {
    uint8_t *data = witness_alloc(seal, protobuf_c_message_get_packed_size(message));

    return (struct digest_piece){data, data != NULL ? protobuf_c_message_pack(message, data) : 0};
}

/* --- Ciphertexts --- */

struct binding {
    uint8_t bytes[1 + SEALED_TAG];
};

static struct binding binding_of(enum seal_purpose purpose, const uint8_t *tag) {
    struct binding binding = {{(uint8_t)purpose}};

    if (tag != NULL) {
        memcpy(binding.bytes + 1, tag, SEALED_TAG);
    }
    return binding;
}

static ProtobufCBinaryData encrypt_bytes(struct witness_seal *seal, struct binding binding,
                                         struct digest_piece plain) {
    const struct digest_piece bound = {binding.bytes, sizeof(binding.bytes)};
    uint8_t *out = witness_alloc(seal, plain.len + SIV_OVERHEAD);
    const size_t at = binding.bytes[0] == SEAL_NAME ? 0 : seal->current;

    return out != NULL && note(seal, siv_seal(seal->cipher_keys[at], bound, plain, out))
               ? (ProtobufCBinaryData){.len = plain.len + SIV_OVERHEAD, .data = out}
               : nothing;
}

/* The result is followed by a zero byte, so that a decrypted name is a C string. */
static ProtobufCBinaryData decrypt_bytes(struct witness_seal *seal, struct binding binding,
                                         struct digest_piece sealed) {
    const struct digest_piece bound = {binding.bytes, sizeof(binding.bytes)};
    uint8_t *out = witness_alloc(seal, sealed.len + 1);
    size_t n = binding.bytes[0] == SEAL_NAME ? 1 : seal->n_keys;
    enum errc code = ERR_CRYPTO;

    while (out != NULL && code == ERR_CRYPTO && n > 0) {
        code = siv_open(seal->cipher_keys[--n], bound, sealed, out);
    }
    return out != NULL && note(seal, code)
               ? (ProtobufCBinaryData){.len = sealed.len - SIV_OVERHEAD, .data = out}
               : nothing;
}

char *witness_hide_name(struct witness_seal *seal, const char *name) {
    if (name == NULL) {
        return NULL;
    }
    const ProtobufCBinaryData sealed =
        encrypt_bytes(seal, binding_of(SEAL_NAME, NULL), (struct digest_piece){name, strlen(name)});
    AUTO(buf_fini) struct buf text;

    buf_init(&text, LIMIT_GROUP_ITEM_NAME + 4);
    base64url_encode(&text, sealed.data, sealed.len);
    char *hidden =
        note(seal, text.failed ? ERR_NO_MEMORY : OK) ? witness_alloc(seal, text.len + 1) : NULL;

    return hidden != NULL ? memcpy(hidden, text.data, text.len) : NULL;
}

char *witness_reveal_name(struct witness_seal *seal, const char *hidden) {
    uint8_t bytes[LIMIT_GROUP_ITEM_NAME];
    size_t len = 0;

    if (hidden == NULL ||
        !witness_seal_require(seal, strlen(hidden) <= LIMIT_GROUP_ITEM_NAME &&
                                        base64url_decode(hidden, strlen(hidden), bytes, &len))) {
        return NULL;
    }
    return (char *)decrypt_bytes(seal, binding_of(SEAL_NAME, NULL),
                                 (struct digest_piece){bytes, len})
        .data;
}

ProtobufCBinaryData witness_seal_message(struct witness_seal *seal, enum seal_purpose purpose,
                                         const uint8_t *tag, const ProtobufCMessage *message) {
    return encrypt_bytes(seal, binding_of(purpose, tag), pack(seal, message));
}

void *witness_open_message(struct witness_seal *seal, enum seal_purpose purpose, const uint8_t *tag,
                           const ProtobufCMessageDescriptor *descriptor,
                           ProtobufCBinaryData sealed) {
    ProtobufCAllocator allocator = {
        .alloc = allocate, .free = leave_to_arena, .allocator_data = seal};
    const ProtobufCBinaryData plain = decrypt_bytes(seal, binding_of(purpose, tag),
                                                    (struct digest_piece){sealed.data, sealed.len});
    void *message = plain.data != NULL
                        ? protobuf_c_message_unpack(descriptor, &allocator, plain.len, plain.data)
                        : NULL;

    return witness_seal_require(seal, message != NULL) ? message : NULL;
}

ProtobufCBinaryData witness_digest(struct witness_seal *seal, enum seal_purpose purpose,
                                   const ProtobufCMessage *message) {
    const uint8_t first = (uint8_t)purpose;
    const struct digest_piece pieces[] = {{&first, sizeof(first)}, pack(seal, message)};
    uint8_t *digest = witness_alloc(seal, DIGEST_SIZE);

    if (digest == NULL) {
        return nothing;
    }
    digest_hmac_pieces(seal->mac_key, sizeof(seal->mac_key), pieces, ARRAY_LEN(pieces), digest);
    return (ProtobufCBinaryData){.len = SEALED_TAG, .data = digest};
}

/* The cryptography that hides a failover group from its witnesses (replication/GROUPS.md,
 * "Witnesses"). Only full members have the key. One thread at a time may use a seal.
 *
 * Every result is borrowed from the seal's arena, which is wiped at its end. A function that fails
 * returns an empty result, and keeps its error in `code`. The caller checks `code` before it uses
 * what it has built. */
#ifndef REPLICATION_GROUPS_WITNESS_SEAL_H
#define REPLICATION_GROUPS_WITNESS_SEAL_H

#include "base/arena.h"
#include "crypto/keyring.h"
#include "crypto/siv.h"
#include "storage/groups/sealed_items.h"

enum { WITNESS_KEYS_MAX = 64 };

/* Hidden names and digests must stay the same, so they always use the first key. Messages are
 * sealed with the newest key that is not pending, and are opened with any key. */
struct witness_seal {
    uint8_t cipher_keys[WITNESS_KEYS_MAX][SIV_KEY], mac_key[DIGEST_SIZE];
    size_t n_keys, current;
    struct arena arena;
    /* The first error of any call with this seal. ERR_RESOURCE_NOT_FOUND means that this region
     * lacks the key, and ERR_CRYPTO that the witness has sent something that no full member has
     * sealed. */
    enum errc code;
};

/* The purpose of a ciphertext or a digest, so that none can stand in for another. These numbers are
 * stored, and must never change. */
enum seal_purpose {
    SEAL_NAME = 1,
    SEAL_CONFIG = 2,
    SEAL_BODY = 3,
    SEAL_PART = 4,
    SEAL_VALUE_TAG = 5,
    SEAL_CHAIN_LINK = 6,
    SEAL_PROMISE = 7,
    SEAL_DECLINED = 8,
};

struct witness_keys {
    uint32_t newest; /* the highest number; 0 if there is no key */
    uint64_t id;     /* identifies that key; 0 if this region lacks its secret */
    bool is_pending;
};
MUSTCHECK enum errc witness_keys_read(const struct view *view, struct witness_keys *ret);
/* Sets *ret to true if this region has the key from which all seals are derived. */
MUSTCHECK enum errc witness_key_exists(const struct view *view, bool *ret);

/* Derives the keys of the group `id`. The caller ends the seal also if `code` is an error. */
void witness_seal_init(struct witness_seal *seal, const struct view *view, struct keyring *keyring,
                       uint64_t id);
void witness_seal_fini(struct witness_seal *seal);
/* Sets `code` to ERR_CRYPTO unless `holds` is true. Returns true if the seal has no error. */
bool witness_seal_require(struct witness_seal *seal, bool holds);
/* Returns a static phrase that says why a seal has failed. */
const char *witness_seal_failure(enum errc code);
/* Returns zeroed memory. */
void *witness_alloc(struct witness_seal *seal, size_t size);
void *witness_message_new(struct witness_seal *seal, const ProtobufCMessageDescriptor *descriptor);

/* These functions encrypt and decrypt a name. The encryption is deterministic, so that a witness
 * can use the result as a key. Both return NULL for NULL. */
char *witness_hide_name(struct witness_seal *seal, const char *name);
char *witness_reveal_name(struct witness_seal *seal, const char *hidden);

/* `tag` binds a part to its place in an item, and is NULL for every other purpose. */
ProtobufCBinaryData witness_seal_message(struct witness_seal *seal, enum seal_purpose purpose,
                                         const uint8_t *tag, const ProtobufCMessage *message);
void *witness_open_message(struct witness_seal *seal, enum seal_purpose purpose, const uint8_t *tag,
                           const ProtobufCMessageDescriptor *descriptor,
                           ProtobufCBinaryData sealed);

/* Returns SEALED_TAG bytes that only a holder of the key can compute for `message`. */
ProtobufCBinaryData witness_digest(struct witness_seal *seal, enum seal_purpose purpose,
                                   const ProtobufCMessage *message);

#endif

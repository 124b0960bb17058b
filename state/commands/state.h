/* Reading the state inside apply, and owning pieces of records.
 *
 * Nothing here fails: a record that cannot be read, or memory that is not there, stops the process
 * with a message, because a node that went on would fork from its group; the log replays. Raft
 * thread. */
#ifndef STATE_COMMANDS_STATE_H
#define STATE_COMMANDS_STATE_H

#include "base/text.h"
#include "storage/directory.pb-c.h"
#include "storage/txn.h"

#include <stddef.h>
#include <stdint.h>

/* Owned by the caller; NULL when there is none. */
Redoubt__Secret *state_secret(struct txn *txn, const char *account, const char *name);
Redoubt__Sealed *state_value(struct txn *txn, const char *account, const char *name,
                             const char *version_id);
Redoubt__Link *state_link(struct txn *txn, const char *account, const char *name,
                          const char *region);
Redoubt__Outbox *state_outbox(struct txn *txn, const char *region, const char *account,
                              const Redoubt__Secret *secret);
Redoubt__Outbox *state_outbox_of(struct txn *txn, const char *region, const char *account,
                                 const char *name, const char *suffix);
Redoubt__Tombstone *state_tombstone(struct txn *txn, const char *account, const char *name,
                                    const char *suffix);
Redoubt__Key *state_key(struct txn *txn, const char *account, const char *key_id);
char *state_alias(struct txn *txn, const char *account, const char *alias);
/* Keys and aliases of the account. */
void state_key_count(struct txn *txn, const char *account, size_t *ret_keys, size_t *ret_aliases);
Redoubt__Region *state_region(struct txn *txn);
Redoubt__Root *state_root(struct txn *txn);
/* Pure. */
bool root_is(const Redoubt__Root *root, const ProtobufCBinaryData *id);
/* One of the server's own secrets (keyring_seal_own) lies under it. Pure. */
bool root_seals(const Redoubt__Root *root, const ProtobufCBinaryData *own);
/* The versions of a KMS key from the place `first` on do not lie under a former root key: nothing
 * more may come to need one. Of a version that does not say, nothing is held against it. */
bool state_root_has(struct txn *txn, const Redoubt__Key *key, size_t first);
Redoubt__Peer *state_peer(struct txn *txn, const char *region);
/* Regions about which something is said, removed ones too. */
size_t state_peer_count(struct txn *txn);
Redoubt__Watermark *state_watermark(struct txn *txn, const char *region);
/* Never NULL: a list without tokens where there is none. */
Redoubt__JoinTokens *state_join_tokens(struct txn *txn);
/* Secrets of the account, replicas and scheduled ones included. */
uint64_t state_secret_count(struct txn *txn, const char *account);
/* Owned by the caller: view_links_free. */
struct view_links state_links(struct txn *txn, const char *account, const char *name);

/* Defines NAME_release, such as secret_release, which frees a record for AUTO(). It accepts NULL.
 */
#define DEFINE_RELEASE(name, type)                                                                 \
    static inline void name##_release(Redoubt__##type **record) {                                  \
        redoubt__##name##__free_unpacked(*record, NULL);                                           \
    }
DEFINE_RELEASE(contact, Contact)
DEFINE_RELEASE(directory, Directory)
DEFINE_RELEASE(directory_entry, DirectoryEntry)
DEFINE_RELEASE(gaps, Gaps)
DEFINE_RELEASE(grant, Grant)
DEFINE_RELEASE(join_tokens, JoinTokens)
DEFINE_RELEASE(key, Key)
DEFINE_RELEASE(link, Link)
DEFINE_RELEASE(lives, Lives)
DEFINE_RELEASE(outbox, Outbox)
DEFINE_RELEASE(peer, Peer)
DEFINE_RELEASE(region, Region)
DEFINE_RELEASE(root, Root)
DEFINE_RELEASE(sealed, Sealed)
DEFINE_RELEASE(secret, Secret)
DEFINE_RELEASE(tombstone, Tombstone)
#undef DEFINE_RELEASE
void text_release(char **text);

/* malloc's family, aborting without memory. */
void *must_calloc(size_t count, size_t size);
void *must_realloc(void *ptr, size_t count, size_t size);
/* Returns an owned, empty message of the given type. */
void *message_new(const ProtobufCMessageDescriptor *descriptor);
char *text_dup(const char *text);
/* Replace an owned string field by a copy; NULL empties it. */
void text_set(char **field, const char *text);
/* Frees a repeated string field and leaves it empty. */
void texts_free(char ***texts, size_t *n);
/* Returns true if both fields have the same bytes. An absent field equals an empty one. */
bool bytes_are_equal(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b);
/* Replace an owned bytes field by a copy. */
void bytes_set(ProtobufCBinaryData *field, const ProtobufCBinaryData *bytes);
/* A field that holds a day never moves back. True when it moved. Pure. */
bool day_raise(protobuf_c_boolean *has, int64_t *day, int64_t to);
/* A deep copy, unknown fields included. Owned by the caller, who frees it as if unpacked. */
void *message_copy(const ProtobufCMessage *message);

#endif

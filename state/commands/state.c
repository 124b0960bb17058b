#include "state/commands/state.h"

#include "base/check.h"
#include "base/log.h"
#include "crypto/keyring.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The state below is damaged or its disk is: the process stops before it answers anything. */
static void must_read(enum errc code, const char *what, const char *account, const char *name) {
    if (code == OK) {
        return;
    }
    if (log_is_json()) {
        LOG_ERROR("apply.unreadable", F_STR("what", what), F_STR("name", name),
                  F_STR("account", account), F_STR("error", errc_sentence(code)));
        abort();
    }
    (void)fprintf(stderr, "apply: cannot read the %s of \"%.512s\" in account \"%.12s\": %s\n",
                  what, name, account, errc_sentence(code));
    (void)fflush(stderr);
    abort();
}

Redoubt__Secret *state_secret(struct txn *txn, const char *account, const char *name) {
    Redoubt__Secret *secret = NULL;

    must_read(view_secret(txn_view(txn), account, name, &secret), "secret", account, name);
    return secret;
}

Redoubt__Sealed *state_value(struct txn *txn, const char *account, const char *name,
                             const char *version_id) {
    Redoubt__Sealed *sealed = NULL;

    must_read(view_value(txn_view(txn), account, name, version_id, &sealed), "value", account,
              name);
    return sealed;
}

Redoubt__Link *state_link(struct txn *txn, const char *account, const char *name,
                          const char *region) {
    Redoubt__Link *link = NULL;

    must_read(view_link(txn_view(txn), account, name, region, &link), "link", account, name);
    return link;
}

Redoubt__Outbox *state_outbox(struct txn *txn, const char *region, const char *account,
                              const Redoubt__Secret *secret) {
    return state_outbox_of(txn, region, account, secret->name, secret->suffix);
}

Redoubt__Outbox *state_outbox_of(struct txn *txn, const char *region, const char *account,
                                 const char *name, const char *suffix) {
    Redoubt__Outbox *entry = NULL;

    must_read(view_outbox(txn_view(txn), region, account, name, suffix, &entry), "outbox entry",
              account, name);
    return entry;
}

Redoubt__Tombstone *state_tombstone(struct txn *txn, const char *account, const char *name,
                                    const char *suffix) {
    Redoubt__Tombstone *tombstone = NULL;

    must_read(view_tombstone(txn_view(txn), account, name, suffix, &tombstone), "tombstone",
              account, name);
    return tombstone;
}

Redoubt__Key *state_key(struct txn *txn, const char *account, const char *key_id) {
    Redoubt__Key *key = NULL;

    must_read(view_key(txn_view(txn), account, key_id, &key), "key", account, key_id);
    return key;
}

char *state_alias(struct txn *txn, const char *account, const char *alias) {
    char *key_id = NULL;

    must_read(view_alias(txn_view(txn), account, alias, &key_id), "alias", account, alias);
    return key_id;
}

void state_key_count(struct txn *txn, const char *account, size_t *ret_keys, size_t *ret_aliases) {
    must_read(view_key_count(txn_view(txn), account, ret_keys, ret_aliases), "number of keys",
              account, "");
}

Redoubt__Region *state_region(struct txn *txn) {
    Redoubt__Region *region = NULL;

    must_read(view_region(txn_view(txn), &region), "region record", "", "");
    return region;
}

Redoubt__Peer *state_peer(struct txn *txn, const char *region) {
    Redoubt__Peer *peer = NULL;

    must_read(view_peer(txn_view(txn), region, &peer), "peer record", region, "");
    return peer;
}

size_t state_peer_count(struct txn *txn) {
    size_t n = 0;

    must_read(view_count_peers(txn_view(txn), &n), "peer records", "", "");
    return n;
}

Redoubt__Watermark *state_watermark(struct txn *txn, const char *region) {
    Redoubt__Watermark *watermark = NULL;

    must_read(view_watermark(txn_view(txn), region, &watermark), "replication watermark", region,
              "");
    return watermark;
}

Redoubt__Root *state_root(struct txn *txn) {
    Redoubt__Root *root = NULL;

    must_read(view_root(txn_view(txn), &root), "the root key's record", "", "");
    return root;
}

bool root_is(const Redoubt__Root *root, const ProtobufCBinaryData *id) {
    return root->has_id && bytes_are_equal(&root->id, id);
}

bool root_seals(const Redoubt__Root *root, const ProtobufCBinaryData *own) {
    const ProtobufCBinaryData id = {.len = KEYRING_ROOT_ID, .data = own->data};

    return own->len >= KEYRING_OWN_OVERHEAD && root_is(root, &id);
}

bool state_root_has(struct txn *txn, const Redoubt__Key *key, size_t first) {
    AUTO(root_release) Redoubt__Root *root = state_root(txn);
    bool has = true;

    for (size_t i = first; root != NULL && i < key->n_versions; i++) {
        const Redoubt__KeyVersion *version = key->versions[i];
        has = has && (!version->has_root || root_is(root, &version->root));
    }
    return has;
}

Redoubt__JoinTokens *state_join_tokens(struct txn *txn) {
    Redoubt__JoinTokens *tokens = NULL;

    must_read(view_join_tokens(txn_view(txn), &tokens), "join tokens", "", "");
    if (tokens == NULL) {
        tokens = message_new(&redoubt__join_tokens__descriptor);
    }
    return tokens;
}

uint64_t state_secret_count(struct txn *txn, const char *account) {
    uint64_t count = 0;

    must_read(view_secret_count(txn_view(txn), account, &count), "number of secrets", account, "");
    return count;
}

struct view_links state_links(struct txn *txn, const char *account, const char *name) {
    struct view_links links = {0};

    must_read(view_links(txn_view(txn), account, name, &links), "links", account, name);
    return links;
}

void text_release(char **text) {
    free(*text);
}

void *must_calloc(size_t count, size_t size) {
    void *ptr = calloc(count, size);

    CHECK(ptr != NULL);
    return ptr;
}

void *must_realloc(void *ptr, size_t count, size_t size) {
    void *moved = reallocarray(ptr, count, size);

    CHECK(moved != NULL);
    return moved;
}

void *message_new(const ProtobufCMessageDescriptor *descriptor) {
    void *message = must_calloc(1, descriptor->sizeof_message);

    protobuf_c_message_init(descriptor, message);
    return message;
}

char *text_dup(const char *text) {
    char *copy = strdup(text);

    CHECK(copy != NULL);
    return copy;
}

void text_set(char **field, const char *text) {
    char *copy = text == NULL ? NULL : text_dup(text);

    free(*field);
    *field = copy;
}

void texts_free(char ***texts, size_t *n) {
    for (size_t i = 0; i < *n; i++) {
        free((*texts)[i]);
    }
    free(*texts);
    *texts = NULL;
    *n = 0;
}

bool bytes_are_equal(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b) {
    return a->len == b->len && (a->len == 0 || memcmp(a->data, b->data, a->len) == 0);
}

void bytes_set(ProtobufCBinaryData *field, const ProtobufCBinaryData *bytes) {
    uint8_t *copy = NULL;

    if (bytes->len > 0) {
        copy = must_calloc(1, bytes->len);
        memcpy(copy, bytes->data, bytes->len);
    }
    free(field->data);
    field->data = copy;
    field->len = bytes->len;
}

bool day_raise(protobuf_c_boolean *has, int64_t *day, int64_t to) {
    if (*has && *day >= to) {
        return false;
    }
    *has = true;
    *day = to;
    return true;
}

void *message_copy(const ProtobufCMessage *message) {
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = must_calloc(1, size + 1);
    ProtobufCMessage *copy;

    CHECK(protobuf_c_message_pack(message, packed) == size);
    copy = protobuf_c_message_unpack(message->descriptor, NULL, size, packed);
    CHECK(copy != NULL);
    free(packed);
    return copy;
}

#include "api/restore/undo/item_commands.h"

#include "state/commands/state.h"
#include "storage/directory_seal.h"
#include "storage/kms.h"
#include "storage/vault.h"

#include <string.h>

enum { SEALED_MAX = 1024 };

void item_commands_fini(struct item_commands *commands) {
    for (size_t i = 0; i < commands->n; i++) {
        proposal_free(commands->items[i]);
    }
    commands->n = 0;
}

/* --- validation --- */

static bool entry_is_valid(const Redoubt__RestoreItem *item, unsigned kind) {
    struct directory_name name;

    return kind < ITEM_KEY && !directory_kind_is_internal(kind) &&
           (item->entry != NULL
                ? directory_entry_is_whole(item->entry) && directory_name_of(&name, item->entry) &&
                      strcmp(name.text, item->name) == 0
                : item_is_deletion(item));
}

/* The state machine validates the rest. A key is never deleted, and a secret is only deleted. */
static bool other_is_valid(const Redoubt__RestoreItem *item) {
    struct item_place place;

    if (!item_place_read(item->name, &place)) {
        return false;
    }
    if (place.kind == ITEM_KEY) {
        return item->key != NULL && texts_are_equal(item->key->id, place.name) &&
               item->key->is_customers &&
               (item->has_expected || item->n_plaintexts == item->key->n_versions);
    }
    return item_is_deletion(item) ||
           (place.kind == ITEM_ALIAS && item->alias != NULL && item->alias->key_id != NULL &&
            strncmp(place.name, "alias/aws/", strlen("alias/aws/")) != 0) ||
           (place.kind == ITEM_GRANT && item->grant != NULL &&
            texts_are_equal(item->grant->id, place.rest));
}

bool items_are_valid(const Redoubt__RestoreItems *request, bool are_entries) {
    for (size_t i = 0; i < request->n_items; i++) {
        const Redoubt__RestoreItem *item = request->items[i];

        if (item->name == NULL || (item_is_deletion(item) && !item->has_expected) ||
            (item->has_expected && item->expected.len != DIGEST_SIZE) ||
            !(are_entries ? entry_is_valid(item, item_kind_of(item->name))
                          : other_is_valid(item))) {
            return false;
        }
    }
    return request->n_items > 0 && request->n_items <= LIMIT_DIRECTORY_COMMAND;
}

/* Moves the bytes of `buf` into the arena, as the value of `field`. */
static enum errc keep_bytes(struct op_context *context, struct buf *buf,
                            ProtobufCBinaryData *field) {
    *field = (ProtobufCBinaryData){.data = arena_alloc(context->arena, buf->len), .len = buf->len};
    if (field->data == NULL || buf->failed) {
        return ERR_NO_MEMORY;
    }
    memcpy(field->data, buf->data, buf->len);
    buf_reset(buf);
    return OK;
}

/* --- entries of the directory --- */

/* An entry that comes without a plaintext keeps the secret that it has. That secret is encrypted
 * anew, because an access key's ciphertext is bound to the name of its user. */
static enum errc fill_secret(struct op_context *context, Redoubt__RestoreItem *item,
                             const Redoubt__DirectoryEntry *present) {
    AUTO(secret_fini) struct secret stored = {.data = NULL};
    AUTO(buf_fini) struct buf sealed;
    struct directory_secret secret;
    struct secret plain = {.data = NULL};
    enum errc code = OK;

    buf_init(&sealed, SEALED_MAX);
    if (!directory_secret(item->entry, &secret)) {
        return OK;
    }
    if (item->n_plaintexts == 1 && item->plaintexts[0].len > 0) {
        plain = (struct secret){.data = item->plaintexts[0].data, .len = item->plaintexts[0].len};
    } else if (present != NULL) {
        code = directory_secret_open(context->keyring, present, &stored);
        plain = stored;
    } else {
        return err_set(context->err, ERR_MALFORMED, "%s comes without its secret.", item->name);
    }
    if (code == OK) {
        code = directory_secret_seal(context->keyring, LEVEL_OF_UNDO, item->entry, &plain, &sealed);
    }
    return code == OK ? keep_bytes(context, &sealed, secret.sealed) : code;
}

/* The stamp tells every region that the deletions which it knows are undone. */
static void mark_restored(const struct op_context *context, const Redoubt__Deactivations *records,
                          Redoubt__AccessKey *key) {
    const Redoubt__Deactivation *record = deactivation_find(records, key->id);
    const uint64_t deletion = record != NULL ? record->deletion : 0;

    FIELD_SET(key, restored,
              deletion < (uint64_t)context->now_ms ? (uint64_t)context->now_ms : deletion + 1);
}

static enum errc add_entry(struct op_context *context, const Redoubt__Deactivations *records,
                           Redoubt__RestoreItem *item, Redoubt__DirectoryChange *change) {
    Redoubt__DirectoryExpected *expected = arena_alloc(context->arena, sizeof(*expected));
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *present = NULL;
    const enum errc code = expected != NULL
                               ? view_directory_entry(context->view, item->name, &present)
                               : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    redoubt__directory_expected__init(expected);
    expected->name = item->name;
    expected->has_revision = present != NULL;
    expected->revision = present != NULL ? present->revision : 0;
    change->expected[change->n_expected++] = expected;
    if (item->entry == NULL) {
        change->deletes[change->n_deletes++] = item->name;
        return OK;
    }
    if (present == NULL && item->entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
        mark_restored(context, records, item->entry->access_key);
    }
    change->puts[change->n_puts++] = item->entry;
    return fill_secret(context, item, present);
}

static enum errc build_change(struct op_context *context, Redoubt__RestoreItems *request,
                              Redoubt__DirectoryChange *change) {
    const size_t size = request->n_items * sizeof(void *);
    Redoubt__Deactivations *records = NULL;

    redoubt__directory_change__init(change);
    FIELD_SET(change, now_ms, context->now_ms);
    change->expected = arena_alloc(context->arena, size);
    change->puts = arena_alloc(context->arena, size);
    change->deletes = arena_alloc(context->arena, size);
    enum errc code =
        context->arena->failed ? ERR_NO_MEMORY : view_deactivations(context->view, &records);

    for (size_t i = 0; code == OK && i < request->n_items; i++) {
        code = add_entry(context, records, request->items[i], change);
    }
    redoubt__deactivations__free_unpacked(records, NULL);
    return code;
}

/* --- keys, aliases, grants and secrets --- */

static enum errc wrap_material(struct op_context *context, const char *account,
                               const Redoubt__RestoreItem *item) {
    AUTO(buf_fini) struct buf wrapped;
    enum errc code = OK;

    buf_init(&wrapped, SEALED_MAX);
    for (size_t i = 0; code == OK && i < item->key->n_versions; i++) {
        Redoubt__KeyVersion *version = item->key->versions[i];
        const struct keyring_binding binding = kms_binding(account, item->key, version);
        uint8_t *root = arena_alloc(context->arena, KEYRING_ROOT_ID);

        code = root == NULL ? ERR_NO_MEMORY
               : item->plaintexts[i].len != KEYRING_KEY
                   ? ERR_MALFORMED
                   : keyring_wrap_key(context->keyring, &binding, item->plaintexts[i].data,
                                      &wrapped, root);
        code = code == OK ? keep_bytes(context, &wrapped, &version->wrapped) : code;
        version->has_wrapped = true;
        FIELD_SET(version, root, ((ProtobufCBinaryData){.data = root, .len = KEYRING_ROOT_ID}));
    }
    return code;
}

/* A key that exists keeps its material. */
static enum errc propose_key(struct op_context *context, const char *account,
                             const Redoubt__RestoreItem *item, struct proposal **ret) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    Redoubt__Key key = *item->key;
    AUTO(key_release) Redoubt__Key *present = NULL;
    enum errc code = view_key(context->view, account, key.id, &present);

    if (code == OK && present == NULL) {
        code = wrap_material(context, account, item);
    } else if (code == OK) {
        key.versions = present->versions;
        key.n_versions = present->n_versions;
        key.has_grants = present->has_grants;
        key.grants = present->grants;
        FIELD_SET(&put, from_revision, present->revision);
    }
    FIELD_SET(&key, revision, put.from_revision + 1);
    put.account = op_lend(account);
    put.key = &key;
    FIELD_SET(&put, now_ms, context->now_ms);
    *ret = code == OK ? proposal_new(COMMAND_KEY_PUT, &put.base) : NULL;
    return code;
}

static struct proposal *propose_alias(const struct op_context *context, struct item_place *place,
                                      const Redoubt__RestoreItem *item) {
    char *region =
        place->rest[0] != '\0' && strcmp(place->rest, context->region) != 0 ? place->rest : NULL;
    Redoubt__AliasDelete delete = REDOUBT__ALIAS_DELETE__INIT;
    Redoubt__AliasPut put = REDOUBT__ALIAS_PUT__INIT;

    put.account = delete.account = place->account;
    put.alias = delete.alias = place->name;
    put.region = delete.region = region;
    if (item->alias != NULL) {
        put.key_id = item->alias->key_id;
        FIELD_SET(&put, created_ms, item->alias->created_ms);
        FIELD_SET(&put, updated_ms, item->alias->updated_ms);
    }
    FIELD_SET(&put, is_new, !item->has_expected);
    FIELD_SET(&put, now_ms, context->now_ms);
    FIELD_SET(&delete, now_ms, context->now_ms);
    return item->alias != NULL ? proposal_new(COMMAND_ALIAS_PUT, &put.base)
                               : proposal_new(COMMAND_ALIAS_DELETE, &delete.base);
}

static struct proposal *propose_grant(const struct op_context *context, struct item_place *place,
                                      const Redoubt__RestoreItem *item) {
    Redoubt__GrantCreate create = REDOUBT__GRANT_CREATE__INIT;
    Redoubt__GrantDelete delete = REDOUBT__GRANT_DELETE__INIT;

    create.account = delete.account = place->account;
    create.key_id = delete.key_id = place->name;
    create.grant = item->grant;
    delete.grant_id = place->rest;
    FIELD_SET(&create, now_ms, context->now_ms);
    FIELD_SET(&delete, now_ms, context->now_ms);
    return item->grant != NULL ? proposal_new(COMMAND_GRANT_CREATE, &create.base)
                               : proposal_new(COMMAND_GRANT_DELETE, &delete.base);
}

static struct proposal *propose_deletion(const struct op_context *context, struct item_place *place,
                                         const Redoubt__SecretItem *present) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretDelete delete = REDOUBT__SECRET_DELETE__INIT;

    ref.account = place->account;
    ref.name = place->name;
    ref.suffix = present->suffix;
    delete.ref = &ref;
    FIELD_SET(&delete, now_ms, context->now_ms);
    FIELD_SET(&delete, deletion_ms, context->now_ms + (int64_t)UNDO_RECOVERY_DAYS * OP_DAY_MS);
    return proposal_new(COMMAND_SECRET_DELETE, &delete.base);
}

static enum errc add_command(struct op_context *context, const Redoubt__RestoreItem *item,
                             const Redoubt__RestoreItem *present, struct item_commands *commands) {
    struct proposal *proposal = NULL;
    struct item_place place;
    enum errc code = OK;

    CHECK(item_place_read(item->name, &place));
    if (place.kind == ITEM_KEY) {
        code = propose_key(context, place.account, item, &proposal);
    } else {
        proposal = place.kind == ITEM_ALIAS   ? propose_alias(context, &place, item)
                   : place.kind == ITEM_GRANT ? propose_grant(context, &place, item)
                                              : propose_deletion(context, &place, present->secret);
    }
    if (proposal != NULL) {
        commands->items[commands->n++] = proposal;
    }
    return code == OK && proposal == NULL ? ERR_NO_MEMORY : code;
}

static bool is_as_expected(const Redoubt__RestoreItem *item, const Redoubt__RestoreItem *present) {
    uint8_t digest[DIGEST_SIZE];

    if (present == NULL || !item->has_expected) {
        return present == NULL && !item->has_expected;
    }
    item_digest(&present->base, digest);
    return digest_equal(digest, item->expected.data, DIGEST_SIZE);
}

enum errc item_commands_build(struct op_context *context, const struct item_source *source,
                              Redoubt__RestoreItems *request, struct item_commands *ret) {
    const bool are_entries = item_kind_of(request->items[0]->name) < ITEM_KEY;
    enum errc code = OK;

    ret->items = arena_alloc(context->arena, request->n_items * sizeof(struct proposal *));
    for (size_t i = 0; code == OK && i < request->n_items; i++) {
        AUTO(item_release) Redoubt__RestoreItem *present = NULL;

        code = ret->items != NULL ? item_read(source, request->items[i]->name, &present)
                                  : ERR_NO_MEMORY;
        if (code == OK && !is_as_expected(request->items[i], present)) {
            code = ERR_OUTDATED;
        } else if (code == OK && !are_entries) {
            code = add_command(context, request->items[i], present, ret);
        }
    }
    return code == OK && are_entries ? build_change(context, request, &ret->change) : code;
}

#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/format.h"
#include "base/text.h"
#include "model/secret_id.h"
#include "storage/related_keys.h"

static enum errc invalid_key(struct err *err) {
    return err_set(err, ERR_INVALID_PARAMETER,
                   "The operation failed because of an invalid KMS key: Invalid keyId");
}

static bool starts_with(const char *text, const char *start) {
    return strncmp(text, start, strlen(start)) == 0;
}

/* Is the field that `*text` begins with, up to ':', exactly `wanted` (NULL: anything but nothing)?
 * Moves behind it. */
static bool take_field(const char **text, const char *wanted) {
    const char *end = strchr(*text, ':');
    size_t len = end ? (size_t)(end - *text) : 0;
    bool is_wanted =
        len > 0 && (wanted == NULL || (strlen(wanted) == len && memcmp(*text, wanted, len) == 0));

    if (is_wanted) {
        *text = end + 1;
    }
    return is_wanted;
}

/* Reads arn:PARTITION:kms:REGION:ACCOUNT:RESOURCE. *ret_resource is borrowed from `arn`, and is
 * NULL for any other text or account. *ret_is_here tells whether the ARN names this region. */
static enum errc arn_resource(const struct view *view, const char *account, const char *arn,
                              const char **ret_resource, bool *ret_is_here) {
    Redoubt__Region *region = NULL;
    const char *at = arn;
    enum errc code = view_region(view, &region);

    if (code != OK) {
        return code;
    }
    *ret_resource = NULL;
    if (take_field(&at, "arn") && take_field(&at, NULL) && take_field(&at, "kms")) {
        /* Before RegionInit the state knows no name of its own: then any region will do. */
        *ret_is_here = take_field(&at, region ? region->name : NULL);
        if ((*ret_is_here || take_field(&at, NULL)) && take_field(&at, account)) {
            *ret_resource = at;
        }
    }
    if (region != NULL) {
        redoubt__region__free_unpacked(region, NULL);
    }
    return OK;
}

bool vault_account_of(const char *arn, char ret[LIMIT_ACCOUNT + 1]) {
    const char *at = arn;

    if (!take_field(&at, "arn") || !take_field(&at, NULL) || !take_field(&at, "kms") ||
        !take_field(&at, NULL) || strspn(at, "0123456789") != LIMIT_ACCOUNT ||
        at[LIMIT_ACCOUNT] != ':') {
        return false;
    }
    memcpy(ret, at, LIMIT_ACCOUNT);
    ret[LIMIT_ACCOUNT] = '\0';
    return true;
}

const char *vault_key_of(const char *account, const char *name,
                         char ret_account[LIMIT_ACCOUNT + 1]) {
    const char *id = strrchr(name, '/');

    if (id != NULL && vault_account_of(name, ret_account)) {
        return id + 1;
    }
    (void)format_text(ret_account, LIMIT_ACCOUNT + 1, "%s", account);
    return name;
}

bool vault_region_of(const char *arn, char ret[LIMIT_REGION_NAME + 1]) {
    const char *at = arn;

    if (!take_field(&at, "arn") || !take_field(&at, NULL) || !take_field(&at, "kms") ||
        strcspn(at, ":") > LIMIT_REGION_NAME) {
        return false;
    }
    (void)format_text(ret, LIMIT_REGION_NAME + 1, "%.*s", (int)strcspn(at, ":"), at);
    return true;
}

static enum errc resolve_alias(const struct view *view, const char *account, const char *alias,
                               const char *region, char **ret, struct err *err) {
    char *key_id = NULL;
    enum errc code = view_alias_in(view, account, alias, region, &key_id);

    if (code != OK) {
        return err_default(err, code);
    }
    if (key_id == NULL) {
        return strcmp(alias, VAULT_DEFAULT_ALIAS) == 0
                   ? err_set(err, ERR_RESOURCE_NOT_FOUND, "%s has no key yet", alias)
                   : invalid_key(err);
    }
    *ret = key_id;
    return OK;
}

static enum errc resolve_id(const struct view *view, const char *account, const char *key_id,
                            char **ret, struct err *err) {
    Redoubt__Key *key = NULL;
    char *copy = NULL;
    enum errc code = view_key(view, account, key_id, &key);

    if (code != OK) {
        return err_default(err, code);
    }
    if (key == NULL) {
        return invalid_key(err);
    }
    redoubt__key__free_unpacked(key, NULL);
    copy = strdup(key_id);
    if (copy == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = copy;
    return OK;
}

/* Accepts the ARN of another region only for a key that a failover group owns or has owned. A
 * secret stores the ARN that its client gave, which may name any member, and that ARN must still
 * resolve after the group is deleted. The API checks that the region of a new ARN is a member. */
static enum errc check_shared(const struct view *view, const char *account, const char *key_id,
                              struct err *err) {
    Redoubt__Key *key = NULL;
    const enum errc code = view_key(view, account, key_id, &key);
    const bool is_shared = key != NULL && key->group != NULL;

    redoubt__key__free_unpacked(key, NULL);
    return code != OK ? err_default(err, code) : is_shared ? OK : invalid_key(err);
}

static enum errc resolve_arn(const struct view *view, const char *account, const char *arn,
                             char **ret, struct err *err) {
    const char *resource = NULL;
    char *key_id = NULL;
    bool is_here = false;
    enum errc code = arn_resource(view, account, arn, &resource, &is_here);

    if (code != OK || resource == NULL) {
        return code != OK ? err_default(err, code) : invalid_key(err);
    }
    if (starts_with(resource, "key/")) {
        code = resolve_id(view, account, resource + strlen("key/"), &key_id, err);
    } else if (starts_with(resource, "alias/") &&
               (is_here || !starts_with(resource, "alias/aws/"))) {
        char region[LIMIT_REGION_NAME + 1];

        code = resolve_alias(view, account, resource, vault_region_of(arn, region) ? region : NULL,
                             &key_id, err);
    } else {
        code = invalid_key(err);
    }
    code = code == OK && !is_here ? check_shared(view, account, key_id, err) : code;
    if (code != OK) {
        free(key_id);
        return code;
    }
    *ret = key_id;
    return OK;
}

enum errc vault_resolve_key_in(const struct view *view, const char *account, const char *kms_key_id,
                               const char *region, char **ret, struct err *err) {
    const char *wanted = kms_key_id && *kms_key_id ? kms_key_id : VAULT_DEFAULT_ALIAS;

    return starts_with(wanted, "arn:")     ? resolve_arn(view, account, wanted, ret, err)
           : starts_with(wanted, "alias/") ? resolve_alias(view, account, wanted, region, ret, err)
                                           : resolve_id(view, account, wanted, ret, err);
}

enum errc vault_resolve_key(const struct view *view, const char *account, const char *kms_key_id,
                            char **ret, struct err *err) {
    return vault_resolve_key_in(view, account, kms_key_id, NULL, ret, err);
}

const char *vault_naming_region(const Redoubt__Secret *secret) {
    const Redoubt__Grouped *grouped = secret->group;

    return grouped != NULL && grouped->key_id != NULL &&
                   texts_are_equal(secret->kms_key_id, grouped->key->name)
               ? grouped->key->region
               : NULL;
}

enum errc vault_resolve_key_of(const struct view *view, const char *account,
                               const Redoubt__Secret *secret, char **ret, struct err *err) {
    const char *region = vault_naming_region(secret);

    return region != NULL
               ? vault_resolve_key_in(view, account, secret->kms_key_id, region, ret, err)
               : vault_resolve_any_key(view, account, secret->kms_key_id, ret, err);
}

enum errc vault_resolve_any_key(const struct view *view, const char *account,
                                const char *kms_key_id, char **ret, struct err *err) {
    char owner[LIMIT_ACCOUNT + 1];
    char *key_id = NULL;
    enum errc code;

    if (kms_key_id == NULL || !vault_account_of(kms_key_id, owner) || strcmp(owner, account) == 0) {
        return vault_resolve_key(view, account, kms_key_id, ret, err);
    }
    code = vault_resolve_key(view, owner, kms_key_id, &key_id, err);
    if (code == OK) {
        /* The ARN up to its account, and the key itself in the place of an alias. */
        int len = (int)(strrchr(kms_key_id, ':') - kms_key_id);
        code = asprintf(ret, "%.*s:key/%s", len, kms_key_id, key_id) > 0
                   ? OK
                   : err_default(err, ERR_NO_MEMORY);
    }
    free(key_id);
    return code;
}

/* Records own malloc's memory, as protobuf's free wants it. */
static bool bytes_copy(const struct buf *from, protobuf_c_boolean *has, ProtobufCBinaryData *to) {
    to->data = malloc(from->len ? from->len : 1);
    if (from->failed || to->data == NULL) {
        return false;
    }
    if (from->len > 0) {
        memcpy(to->data, from->data, from->len);
    }
    to->len = from->len;
    *has = 1;
    return true;
}

static Redoubt__KeyVersion *version_new(uint32_t number, const struct buf *wrapped,
                                        const struct buf *root) {
    Redoubt__KeyVersion *version = malloc(sizeof(*version));

    if (version == NULL) {
        return NULL;
    }
    redoubt__key_version__init(version);
    version->has_number = 1;
    version->number = number;
    if (!bytes_copy(wrapped, &version->has_wrapped, &version->wrapped) ||
        !bytes_copy(root, &version->has_root, &version->root)) {
        redoubt__key_version__free_unpacked(version, NULL);
        return NULL;
    }
    return version;
}

enum errc vault_add_version(struct keyring *keyring, const char *account, Redoubt__Key *key,
                            uint32_t number, struct err *err) {
    Redoubt__KeyVersion **versions =
        reallocarray(key->versions, key->n_versions + 1, sizeof(*versions));
    uint8_t root[KEYRING_ROOT_ID];
    const struct buf root_id = {.data = root, .len = sizeof(root)};
    struct buf wrapped;
    enum errc code;

    if (versions == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    key->versions = versions;
    buf_init(&wrapped, KEYRING_KEY + KEYRING_OVERHEAD);
    code = keyring_wrap_new_key(keyring, account, key->id, number, &wrapped, root);
    if (code == OK) {
        versions[key->n_versions] = version_new(number, &wrapped, &root_id);
        code = versions[key->n_versions] != NULL ? OK : ERR_NO_MEMORY;
    }
    buf_fini(&wrapped);
    if (code != OK) {
        return err_default(err, code);
    }
    key->n_versions++;
    return OK;
}

enum errc vault_new_key(struct keyring *keyring, const struct world *world, const char *account,
                        Redoubt__Key **ret, struct err *err) {
    Redoubt__Key *key = malloc(sizeof(*key));
    char id[UUID_TEXT];
    enum errc code;

    if (key == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    redoubt__key__init(key);
    world_uuid(world, id);
    key->id = strdup(id);
    key->has_state = 1;
    key->state = REDOUBT__KEY_STATE__KEY_ENABLED;
    key->has_created_ms = 1;
    key->created_ms = world_wall_ms(world);
    code = key->id != NULL ? vault_add_version(keyring, account, key, 1, err)
                           : err_default(err, ERR_NO_MEMORY);
    if (code != OK) {
        redoubt__key__free_unpacked(key, NULL);
        return code;
    }
    *ret = key;
    return OK;
}

/* A key's state restricts its callers. Replication ignores the state of a group's key, and that of
 * a version's former key. */
enum use { FOR_CALLER, FOR_MEMBER, FOR_FORMER_KEY };

/* An enabled key, and whose it is; ERR_CRYPTO when there is none, for the caller to name after its
 * act. */
static enum errc usable_key(const struct view *view, const char *account, const char *name,
                            enum use use, char ret_account[LIMIT_ACCOUNT + 1], Redoubt__Key **ret) {
    Redoubt__Key *key = NULL;
    const char *key_id = name != NULL ? vault_key_of(account, name, ret_account) : NULL;
    enum errc code = key_id != NULL ? view_key(view, ret_account, key_id, &key) : OK;

    if (code != OK) {
        return code;
    }
    if (key == NULL || (!key_is_enabled_somewhere(key) &&
                        (use == FOR_CALLER || (use == FOR_MEMBER && key->group == NULL)))) {
        if (key != NULL) {
            redoubt__key__free_unpacked(key, NULL);
        }
        return ERR_CRYPTO;
    }
    *ret = key;
    return OK;
}

const Redoubt__KeyVersion *vault_key_version(const Redoubt__Key *key, uint32_t number) {
    for (size_t i = 0; i < key->n_versions; i++) {
        if (key->versions[i]->has_number && key->versions[i]->number == number) {
            return key->versions[i];
        }
    }
    return NULL;
}

const Redoubt__KeyVersion *vault_sealing_version(const Redoubt__Key *key) {
    if (key->multi_region == NULL && key->group == NULL) {
        return key->versions[key->n_versions - 1];
    }
    return key->n_rotations > 0
               ? vault_key_version(key, key->rotations[key->n_rotations - 1]->version)
               : key->versions[0];
}

static struct keyring_binding binding_of(const struct vault_place *place, const char *arn,
                                         const char *key_account, const Redoubt__Key *key,
                                         const Redoubt__KeyVersion *version) {
    return (struct keyring_binding){
        .account = place->account,
        .arn = arn,
        .version_id = place->version_id,
        .key_id = key->id,
        .key_account = key_account,
        .key_number = version->number,
        .wrapped_key = version->wrapped.data,
        .wrapped_key_len = version->wrapped.len,
    };
}

/* What was sealed, as a record. NULL without memory. */
static Redoubt__Sealed *sealed_new(const char *key_name, const Redoubt__KeyVersion *version,
                                   const struct buf *wrapped, const struct buf *ciphertext) {
    Redoubt__Sealed *sealed = malloc(sizeof(*sealed));

    if (sealed == NULL) {
        return NULL;
    }
    redoubt__sealed__init(sealed);
    sealed->key_id = strdup(key_name);
    sealed->has_key_version = 1;
    sealed->key_version = version->number;
    if (sealed->key_id == NULL ||
        !bytes_copy(wrapped, &sealed->has_wrapped_key, &sealed->wrapped_key) ||
        !bytes_copy(ciphertext, &sealed->has_ciphertext, &sealed->ciphertext)) {
        redoubt__sealed__free_unpacked(sealed, NULL);
        return NULL;
    }
    return sealed;
}

/* Our own errors stay what they are; what a key or a ciphertext does is the caller's `act`. */
static enum errc vault_failed(enum errc code, enum errc act, struct err *err) {
    return err_default(err, code == ERR_CRYPTO ? act : code);
}

enum errc vault_digest(struct keyring *keyring, const struct vault_place *place,
                       Redoubt__ValueKind kind, const struct secret *value,
                       uint8_t ret_digest[32]) {
    char arn[ARN_MAX];

    secret_seal_name(arn, sizeof(arn), place->region, place->account, place->name, place->suffix);
    /* Without the suffix: a CreateSecret that is tried again draws another, and is the same. */
    arn[strlen(arn) - LIMIT_ARN_SUFFIX - 1] = '\0';
    return keyring_value_digest(keyring, place->account, arn, (int)kind, value, ret_digest);
}

static enum errc seal_under(struct keyring *keyring, const struct vault_place *place,
                            const char *key_name, const char *key_account, const Redoubt__Key *key,
                            const struct secret *value, Redoubt__Sealed **ret) {
    const Redoubt__KeyVersion *version = key->n_versions > 0 ? vault_sealing_version(key) : NULL;
    char arn[ARN_MAX];
    struct buf wrapped;
    struct buf ciphertext;

    if (version == NULL) {
        return ERR_CRYPTO;
    }
    secret_seal_name(arn, sizeof(arn), place->region, place->account, place->name, place->suffix);
    const struct keyring_binding binding = binding_of(place, arn, key_account, key, version);

    buf_init(&wrapped, KEYRING_KEY + KEYRING_OVERHEAD);
    buf_init(&ciphertext, value->len + KEYRING_OVERHEAD);
    enum errc code = keyring_seal(keyring, &binding, value, &wrapped, &ciphertext);

    if (code == OK) {
        *ret = sealed_new(key_name, version, &wrapped, &ciphertext);
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    buf_fini(&wrapped);
    buf_fini(&ciphertext);
    return code;
}

static enum errc seal_named(struct keyring *keyring, const struct view *view,
                            const struct vault_place *place, const char *key_name, enum use use,
                            const struct secret *value, Redoubt__Sealed **ret) {
    char key_account[LIMIT_ACCOUNT + 1];
    Redoubt__Key *key = NULL;
    enum errc code = usable_key(view, place->account, key_name, use, key_account, &key);

    code = code == OK ? seal_under(keyring, place, key_name, key_account, key, value, ret) : code;
    redoubt__key__free_unpacked(key, NULL);
    return code;
}

enum errc vault_seal(struct keyring *keyring, const struct view *view,
                     const struct vault_place *place, const char *key_name, Redoubt__ValueKind kind,
                     const struct secret *value, Redoubt__Sealed **ret, uint8_t ret_digest[32],
                     struct err *err) {
    Redoubt__Sealed *sealed = NULL;
    enum errc code = seal_named(keyring, view, place, key_name, FOR_CALLER, value, &sealed);

    if (code != OK) {
        return vault_failed(code, ERR_ENCRYPTION_FAILURE, err);
    }
    code = vault_digest(keyring, place, kind, value, ret_digest);
    if (code != OK) {
        redoubt__sealed__free_unpacked(sealed, NULL);
        return err_default(err, code);
    }
    *ret = sealed;
    return OK;
}

enum errc vault_seal_copy(struct keyring *keyring, const struct view *view,
                          const struct vault_place *place, const char *key_name,
                          const Redoubt__Key *arriving, const struct secret *value,
                          Redoubt__Sealed **ret) {
    enum errc code = seal_named(keyring, view, place, key_name, FOR_MEMBER, value, ret);

    if (code == ERR_CRYPTO && arriving != NULL) {
        code = seal_under(keyring, place, key_name, place->account, arriving, value, ret);
    }
    return code == ERR_CRYPTO ? ERR_ENCRYPTION_FAILURE : code;
}

enum errc vault_seal_former(struct keyring *keyring, const struct view *view,
                            const struct vault_place *place, const char *key_name,
                            const struct secret *value, Redoubt__Sealed **ret) {
    const enum errc code = seal_named(keyring, view, place, key_name, FOR_FORMER_KEY, value, ret);

    return code == ERR_CRYPTO ? ERR_ENCRYPTION_FAILURE : code;
}

/* One ciphertext alone, whatever others it has. ERR_CRYPTO: it does not open. */
static enum errc open_one(struct keyring *keyring, const struct view *view,
                          const struct vault_place *place, const Redoubt__Sealed *sealed,
                          enum use use, struct secret *ret) {
    char arn[ARN_MAX];
    char key_account[LIMIT_ACCOUNT + 1];
    Redoubt__Key *key = NULL;
    const Redoubt__KeyVersion *version;
    struct keyring_binding binding;
    enum errc code = usable_key(view, place->account, sealed->key_id, use, key_account, &key);

    if (code != OK) {
        return code;
    }
    version = vault_key_version(key, sealed->key_version);
    code = ERR_CRYPTO;
    if (version != NULL) {
        secret_seal_name(arn, sizeof(arn), place->region, place->account, place->name,
                         place->suffix);
        binding = binding_of(place, arn, key_account, key, version);
        code =
            keyring_open_value(keyring, &binding, sealed->wrapped_key.data, sealed->wrapped_key.len,
                               sealed->ciphertext.data, sealed->ciphertext.len, ret);
    }
    redoubt__key__free_unpacked(key, NULL);
    return code;
}

static enum errc open_any(struct keyring *keyring, const struct view *view,
                          const struct vault_place *place, const Redoubt__Sealed *sealed,
                          enum use use, struct secret *ret) {
    enum errc code = open_one(keyring, view, place, sealed, use, ret);

    for (size_t i = 0; code == ERR_CRYPTO && i < sealed->n_others; i++) {
        code = open_one(keyring, view, place, sealed->others[i], use, ret);
    }
    return code == ERR_CRYPTO ? ERR_DECRYPTION_FAILURE : code;
}

enum errc vault_open(struct keyring *keyring, const struct view *view,
                     const struct vault_place *place, const Redoubt__Sealed *sealed,
                     struct secret *ret, struct err *err) {
    const enum errc code = open_any(keyring, view, place, sealed, FOR_CALLER, ret);

    return code == OK ? OK : err_default(err, code);
}

enum errc vault_open_copy(struct keyring *keyring, const struct view *view,
                          const struct vault_place *place, const Redoubt__Sealed *sealed,
                          struct secret *ret) {
    return open_any(keyring, view, place, sealed, FOR_MEMBER, ret);
}

enum errc vault_open_former(struct keyring *keyring, const struct view *view,
                            const struct vault_place *place, const Redoubt__Sealed *sealed,
                            struct secret *ret) {
    return open_any(keyring, view, place, sealed, FOR_FORMER_KEY, ret);
}

enum errc vault_has_key(const struct view *view, const char *account, const Redoubt__Sealed *sealed,
                        bool *ret) {
    char key_account[LIMIT_ACCOUNT + 1];
    Redoubt__Key *key = NULL;
    enum errc code = usable_key(view, account, sealed->key_id, FOR_CALLER, key_account, &key);

    for (size_t i = 0; code == ERR_CRYPTO && i < sealed->n_others; i++) {
        code = usable_key(view, account, sealed->others[i]->key_id, FOR_CALLER, key_account, &key);
    }
    *ret = code == OK;
    redoubt__key__free_unpacked(key, NULL);
    return code == ERR_CRYPTO ? OK : code;
}

enum errc vault_check_key(struct keyring *keyring, const struct view *view,
                          const struct vault_place *place, const char *key_name, struct err *err) {
    static uint8_t text[] = "RequestToValidateKeyAccess";
    const struct secret value = {.data = text, .len = sizeof(text) - 1};
    struct secret opened = {.data = NULL};
    Redoubt__Sealed *sealed = NULL;
    uint8_t digest[32];
    enum errc code = vault_seal(keyring, view, place, key_name, REDOUBT__VALUE_KIND__VALUE_STRING,
                                &value, &sealed, digest, err);

    if (code != OK) {
        return code;
    }
    code = vault_open(keyring, view, place, sealed, &opened, err);
    secret_fini(&opened);
    redoubt__sealed__free_unpacked(sealed, NULL);
    return code;
}
